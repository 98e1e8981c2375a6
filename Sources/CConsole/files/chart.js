// @ts-check
import {h} from '/console/dom.js';

/** @typedef {{at: number, value: number}} Point */

/** Samples come each second. The line breaks where they are further apart. */
const longestStepMilliseconds = 1900;

/** @type {(tag: string, attributes: Record<string, string>, ...children: Element[]) => SVGElement} */
function svg(tag, attributes, ...children) {
    const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
    for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
    element.append(...children);
    return element;
}

/**
 * The top of the value axis: a round number whose half is whole.
 * @param {Point[]} points
 */
function axisMaximum(points) {
    const highest = Math.max(2, ...points.map(({value}) => value));
    const unit = 10 ** Math.floor(Math.log10(highest));
    return [1, 2, 4, 6, 8].map((factor) => factor * unit).find((top) => top >= highest) ?? 10 * unit;
}

/**
 * A line through the points of the last `seconds`, without axes.
 * @param {Point[]} points
 * @param {number} seconds
 * @param {string} label
 */
export function sparkline(points, seconds, label) {
    const [now, top] = [Date.now(), axisMaximum(points)];
    const steps = points.map(({at, value}, index) => {
        const place = `${(100 - (now - at) / seconds / 10).toFixed(2)},${(100 - (100 * value) / top).toFixed(2)}`;
        return index > 0 && at - points[index - 1].at <= longestStepMilliseconds ? `L${place}` : `M${place}h0`;
    });
    return svg('svg', {class: 'plot', viewBox: '0 0 100 100', preserveAspectRatio: 'none', role: 'img',
        'aria-label': label}, svg('path', {d: steps.join('')}));
}

/**
 * The same with axes. Time without samples stays blank.
 * @param {Point[]} points
 * @param {number} seconds
 * @param {string} label
 */
export function chart(points, seconds, label) {
    const top = axisMaximum(points);
    /** @type {(name: string, labels: string[]) => HTMLElement} */
    const axis = (name, labels) => h('div', {class: name}, labels.map((text) => h('span', {}, text)));
    return h('div', {class: 'chart'},
        axis('values', [top, top / 2, 0].map((value) => value.toLocaleString('en'))),
        sparkline(points, seconds, label),
        axis('times', [1, 0.75, 0.5, 0.25].map((part) => `−${seconds * part} s`).concat('now')));
}
