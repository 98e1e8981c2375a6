// Pages are made of elements and text, and never of markup: names and data come from strangers.
import {visible} from '/console/format.js';

/** An element with properties and children, of which those that are no elements are text. */
export function h(tag, properties = {}, ...children) {
    const element = document.createElement(tag);
    for (const [name, value] of Object.entries(properties)) {
        if (value === undefined || value === null || value === false) continue;
        if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
        else if (name === 'class') element.className = value;
        else element.setAttribute(name, value === true ? '' : value);
    }
    return fill(element, ...children);
}

/** Puts children in place of those that an element has; `null`, `undefined` and `false` stand for none. */
export function fill(element, ...children) {
    // Not 0, which is text.
    element.replaceChildren(...children.flat().filter((child) => ![null, undefined, false, ''].includes(child)));
    return element;
}

/** A link to a node in the tree. */
export function nodeLink(path) {
    return h('a', {href: `/?${new URLSearchParams({page: 'tree', path})}`}, visible(path));
}

/** A table whose columns can be sorted: `{title, value, text?, number?}`. */
export function table(columns, rows, order, sort) {
    const key = columns[order.column];
    const sorted = rows.toSorted((one, other) => {
        const [a, b] = [key.value(one), key.value(other)];
        return (a < b ? -1 : a > b ? 1 : 0) * (order.down ? -1 : 1);
    });
    const head = columns.map((column, index) => h('th',
        {class: column.number && 'number',
            'aria-sort': index === order.column ? (order.down ? 'descending' : 'ascending') : null},
        h('button', {onclick: () => sort(index)}, column.title)));
    const body = sorted.map((row) => h('tr', {}, columns.map((column) =>
        h('td', {class: column.number && 'number'}, (column.text ?? column.value)(row)))));
    return h('div', {class: 'scroll'},
        h('table', {}, h('thead', {}, h('tr', {}, head)), h('tbody', {}, body)));
}
