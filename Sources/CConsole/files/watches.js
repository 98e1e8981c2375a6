import {ask} from '/console/api.js';
import {h, nodeLink, table} from '/console/dom.js';
import {count} from '/console/format.js';

export function watches(page) {
    const title = h('h1', {}, 'Loading …');
    const list = h('div');
    page.append(h('div', {class: 'column'}, title,
        h('p', {class: 'lead'}, 'Nodes that clients of this server watch, the most watched first.'), list));
    let answer = {count: 0, paths: []};
    let order = {column: 2, down: true};
    let age = 0;

    const columns = [
        {title: 'Node', value: (row) => row.path, text: (row) => nodeLink(row.path)},
        {title: 'Watch types', value: (row) => row.kinds.join(', ')},
        {title: 'Sessions', number: true, value: (row) => row.count},
        {title: 'Session ids', value: (row) => row.sessions[0], text: (row) => row.sessions.slice(0, 3).join(', ')
            + (row.count > 3 ? ` and ${row.count - 3} more` : '')},
    ];

    function draw() {
        title.textContent = `${count(answer.count, 'node')} watched`;
        list.replaceChildren(answer.count === 0
            ? h('p', {class: 'empty'}, 'No client of this server watches a node that you may read.')
            : table(columns, answer.paths, order, (column) => {
                order = {column, down: order.column === column ? !order.down : false};
                draw();
            }));
    }

    async function read() {
        try {
            answer = await ask('watches');
            draw();
        } catch (error) {
            title.textContent = error.message;
        }
    }

    read();
    return {
        state() { if (++age % 3 === 0) read(); },
        key(key) {
            if (key === '.') read();
            return key === '.';
        },
    };
}
