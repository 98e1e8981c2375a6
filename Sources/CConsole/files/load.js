// @ts-check
// Who causes the load on all members, and why requests are slow: the console's form of `aviary top`.
import {ask} from '/console/api.js';
import {fill, h, nodeLink} from '/console/dom.js';
import {bytes, visible} from '/console/format.js';

/**
 * @typedef {{session?: string, host?: string, identity?: string}} Client
 * @typedef {{name: string, share: number, counts: Record<string, number>, client?: Client, path?: string,
 *     operation?: string}} Row
 * @typedef {{time: number, pending: boolean, member: string, client: Client, operation: string, path?: string,
 *     cause: string, waits: {total: number}}} Slow
 * @typedef {{seconds: number, members: {name: string, problem?: string}[], top: Record<string, Row[]>,
 *     slow: Slow[], restricted: boolean}} Summary
 */

const refreshMilliseconds = 1900;
/** @type {Record<string, string>} */
const causes = {admission: 'admission', tenantLimit: "its tenant's limit", earlierRequests: 'earlier requests',
    disk: 'the disk', quorum: 'the quorum', socket: 'its own socket'};

/** @param {Client} client */
const clientName = (client) => [client.host, client.identity, client.session].filter(Boolean).join(' ');

/**
 * @param {string} name
 * @param {string[]} titles
 * @param {(index: number) => boolean} isNumber
 * @param {unknown[][]} rows
 */
function grid(name, titles, isNumber, rows) {
    /** @type {(tag: string, cells: unknown[]) => Element} */
    const line = (tag, cells) => h('tr', {}, cells.map((cell, index) => h(tag, {class: isNumber(index) && 'number'}, cell)));
    return h('div', {}, h('h2', {}, name), h('div', {class: 'scroll'}, h('table', {'aria-label': name},
        h('thead', {}, line('th', titles)), h('tbody', {}, rows.map((cells) => line('td', cells))))));
}

/**
 * @param {Summary} summary
 * @param {string} title
 */
function ranking(summary, title) {
    const by = title.toLowerCase();
    const seconds = Math.max(1, summary.seconds);
    /** @param {number} total */
    const rate = (total) => (total / seconds).toLocaleString('en', {maximumFractionDigits: total < 10 * seconds ? 1 : 0});
    const rows = summary.top[by].map(({name, share, counts, client, path, operation}) => [
        by === 'path' ? nodeLink(name) : visible(name),
        visible([[by !== 'operation' && operation, by !== 'path' && path].filter(Boolean).join('; '),
            by !== 'client' && client && `by ${clientName(client)}`].filter(Boolean).join(' ')),
        `${Math.round(100 * share)}%`, rate(counts.requests), bytes(Math.round((counts.bytesIn + counts.bytesOut) / seconds)),
        rate(counts.events), rate(counts.errors), rate(counts.connects)]);
    return rows.length > 0 && grid(`Load by ${by}`,
        [title, 'Mostly', 'Share', 'Requests/s', 'Bytes/s', 'Events/s', 'Errors/s', 'Connects/s'], (index) => index > 1, rows);
}

/** @param {Slow[]} slow */
function slowRequests(slow) {
    if (slow.length === 0) return h('p', {class: 'dim'}, 'No slow requests were recorded in the last ten minutes.');
    return grid('Slow requests', ['Slow request', 'Client', 'Member', 'Time (UTC)', 'Waited for', 'Milliseconds'],
        (index) => index === 5, slow.map((entry) => [visible(`${entry.operation} ${entry.path ?? ''}`),
            visible(clientName(entry.client)), entry.member,
            entry.pending ? 'pending' : new Date(entry.time).toISOString().slice(11, 19), causes[entry.cause],
            entry.waits.total.toLocaleString('en')]));
}

/** The section, and a function that the page calls each second. */
export function loadSection() {
    const tables = h('div');
    let [askedAt, latest, isAsking] = [0, 0, false];
    /** @type {(label: string, options: string[][]) => HTMLSelectElement} */
    const choice = (label, options) => h('select', {'aria-label': label, onchange: draw},
        options.map(([value, text]) => h('option', {value}, text)));
    const period = choice('Period', [['10', 'Last 10 seconds'], ['60', 'Last minute'], ['600', 'Last 10 minutes']]);
    const order = choice('Order', ['work', 'requests', 'bytes', 'events', 'errors'].map((name) => [name, `By ${name}`]));

    async function content() {
        /** @type {Summary} */
        const summary = await ask('load', {seconds: period.value, sort: order.value});
        const missing = summary.members.filter(({problem}) => problem);
        return [...missing.map(({name, problem}) => h('p', {class: 'dim'}, `Not measured: ${name} ${problem}.`)),
            summary.restricted && h('p', {class: 'dim'}, 'Identities and private paths are shown only to administrators.'),
            ...['Client', 'Path', 'Operation'].map((title) => ranking(summary, title)), slowRequests(summary.slow)];
    }

    async function draw() {
        const own = ++latest;
        [askedAt, isAsking] = [Date.now(), true];
        const parts = await content().catch((error) => h('p', {class: 'dim'}, `The load is unknown. ${error.message}`));
        if (own !== latest) return;
        isAsking = false;
        if (!tables.contains(document.activeElement)) fill(tables, parts);
    }

    return {
        element: h('section', {id: 'load'}, h('h1', {}, 'Load on all members'), h('div', {class: 'tabs'}, period, order), tables),
        refresh() { if (!isAsking && Date.now() - askedAt >= refreshMilliseconds) draw(); },
    };
}
