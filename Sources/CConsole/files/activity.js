import {chart, sparkline} from '/console/chart.js';
import {fill, h, nodeLink as link} from '/console/dom.js';
import {count, visible} from '/console/format.js';
import {loadSection} from '/console/load.js';
import {account} from '/console/login.js';

const seconds = 60;
const mostChanges = 100;
const mostNodes = 20;
const mostParents = 8;
const words = {created: 'created', changed: 'written', deleted: 'deleted'};

/** Of each second of the last minute how often which node was written; `others` the server has only counted. */
let minute = [];
/** The last changes, the newest first. */
let latest = [];
/** When the stream was open, as `{from, to}` in milliseconds. Of other times nothing is known. */
let spans = [];
let isInterrupted = true;

/** The stream is alive. */
export function observe() {
    const now = Date.now();
    if (isInterrupted) spans.push({from: now});
    isInterrupted = false;
    spans.at(-1).to = now;
    spans = spans.filter(({to}) => to > now - 1000 * seconds);
}

/** Changes were missed. */
export function interrupt() { isInterrupted = true; }

/** What another login was told is not for this one. */
export function forget() {
    [minute, latest, spans] = [[], [], []];
    interrupt();
}

/** Takes in what the server says, whichever page is open: so the last minute is there once somebody looks. */
export function note({changes, more}) {
    const at = Math.floor(Date.now() / 1000);
    if (minute.at(-1)?.at !== at) minute.push({at, writes: new Map(), others: 0});
    minute = minute.filter((second) => second.at > at - seconds);
    const {writes} = minute.at(-1);
    minute.at(-1).others += more;
    for (const {type, path, zxid, times} of changes) {
        if (type === 'children') continue;
        writes.set(path, (writes.get(path) ?? 0) + times);
        if (latest[0]?.path === path && latest[0].type === type) {
            latest[0] = {...latest[0], at, zxid, times: latest[0].times + times};
        } else {
            latest.unshift({type, path, zxid, times, at});
        }
    }
    latest.length = Math.min(latest.length, mostChanges);
}

const above = (path) => path.slice(0, path.lastIndexOf('/')) || '/';
const add = (map, key, number) => map.set(key, (map.get(key) ?? 0) + number);
const highest = (map, most, size = (value) => value) =>
    [...map].toSorted(([, one], [, other]) => size(other) - size(one)).slice(0, most);
const sum = (numbers) => numbers.reduce((all, number) => all + number, 0);

/** What the last minute comes to, of the paths with `wanted` in them: whole seconds in a row, and each node. */
function summary(wanted) {
    const now = Math.floor(Date.now() / 1000);
    const line = () => new Array(seconds).fill(0);
    const [all, nodes, parents] = [line(), new Map(), new Map()];
    let others = 0;
    for (const {at, writes, others: uncounted} of minute) {
        const place = seconds - (now - at);
        if (place < 0) continue;
        for (const [path, times] of writes) {
            if (!path.includes(wanted)) continue;
            add(nodes, path, times);
            const parent = above(path);
            if (!parents.has(parent)) parents.set(parent, line());
            // This second is not over.
            if (place === seconds) continue;
            all[place] += times;
            parents.get(parent)[place] += times;
        }
        if (wanted) continue;
        others += uncounted;
        if (place < seconds) all[place] += uncounted;
    }
    return {all, others, nodes: highest(nodes, mostNodes), parents: highest(parents, mostParents, sum),
        total: sum([...nodes.values()]) + others};
}

/** The seconds of a line that were observed from start to end, as points of a chart. */
function observed(line) {
    const first = Math.floor(Date.now() / 1000) - seconds;
    return line.map((value, index) => ({at: 1000 * (first + index + 1), value}))
        .filter(({at}) => spans.some(({from, to}) => from <= at - 1000 && at <= to));
}

/** The time that a count covers. */
function period() {
    const start = Date.now() - 1000 * seconds;
    const known = Math.ceil(sum(spans.map(({from, to}) => Math.max(0, to - Math.max(from, start)))) / 1000);
    return known >= seconds - 1 ? 'in the last minute' : `observed in ${count(Math.max(1, known), 'second')}`;
}

const rate = (points) => (points.length ? `${points.at(-1).value.toLocaleString('en')}/s` : '–');

export function activity(page, parameters, go) {
    const title = h('h2', {id: 'writes', class: 'part'});
    const lead = h('p', {class: 'lead'});
    const traffic = h('div');
    const places = h('div');
    const hottest = h('div');
    const stream = h('div');
    const load = loadSection();
    let isHeld = false;
    const input = h('input', {type: 'search', placeholder: 'Filter by path', 'aria-label': 'Filter by path',
        value: parameters.get('match') ?? '', spellcheck: 'false',
        oninput: () => go(input.value ? {page: 'activity', match: input.value} : {page: 'activity'}, true)});
    const button = h('button', {class: 'quiet', 'aria-pressed': 'false', onclick: hold}, 'Pause');
    page.append(h('div', {class: 'column'}, load.element, title, lead, h('div', {class: 'tabs'}, input, button), traffic,
        places, h('div', {class: 'halves'}, stream, hottest)));

    function hold() {
        isHeld = !isHeld;
        button.textContent = isHeld ? 'Resume' : 'Pause';
        button.setAttribute('aria-pressed', String(isHeld));
        draw();
    }

    /** Leaves a part alone in which a link has the focus. */
    const put = (part, ...children) => part.contains(document.activeElement) || fill(part, ...children);

    function draw() {
        if (isHeld) return;
        load.refresh();
        if (account.hidden) {
            for (const part of [places, hottest, traffic, stream]) fill(part);
            title.textContent = 'Log in to see writes';
            lead.textContent = account.hidden;
            return;
        }
        const wanted = input.value;
        const {all, others, nodes, parents, total} = summary(wanted);
        title.textContent = `${count(total, 'write')} ${period()}`;
        lead.textContent = others
            ? `${count(others, 'write')} of these came too fast to be listed by path.`
            : 'Nodes that you may read, as they are created, written and deleted.';
        if (total === 0 && latest.length === 0) {
            for (const part of [places, hottest, traffic]) fill(part);
            return fill(stream, h('p', {class: 'empty'}, 'Once a client creates, writes or deletes a node, it is '
                + 'listed here, with how often that happens.'));
        }
        fill(traffic, h('h2', {}, 'Writes per second'), chart(observed(all), seconds, `Now ${rate(observed(all))}`));
        put(places, parents.length > 0 && [h('h2', {}, 'By parent'), h('table', {class: 'fixed'}, h('tbody', {},
            parents.map(([path, line]) => h('tr', {}, h('td', {}, link(path)),
                h('td', {class: 'spark'}, sparkline(observed(line), seconds, `${sum(line)} writes below ${visible(path)}`)),
                h('td', {class: 'number few'}, rate(observed(line)))))))]);
        put(hottest, nodes.length > 0 && [h('h2', {}, 'Hottest nodes'), h('table', {class: 'fixed'}, h('tbody', {},
            nodes.map(([path, times]) => h('tr', {}, h('td', {}, link(path)),
                h('td', {class: 'number few'}, times.toLocaleString('en'))))))]);
        drawStream(wanted);
    }

    function drawStream(wanted) {
        const rows = latest.filter(({path}) => path.includes(wanted)).slice(0, mostNodes);
        put(stream, h('h2', {}, 'Latest writes'), rows.length
            ? h('table', {class: 'fixed'}, h('tbody', {}, rows.map(({type, path, times, at}) => h('tr', {},
                h('td', {class: 'clock dim'}, new Date(at * 1000).toISOString().slice(11, 19)),
                h('td', {class: 'verb'}, words[type]),
                h('td', {}, link(path), times > 1 && h('span', {class: 'dim'}, ` ${count(times, 'time')}`))))))
            : h('p', {class: 'dim'}, `Nothing with ${visible(wanted)} in its path has changed lately.`));
    }

    draw();
    return {
        move(next) {
            input.value = next.get('match') ?? '';
            draw();
        },
        state: draw,
        changes() { if (!isHeld && !account.hidden) drawStream(input.value); },
        key(key) {
            if (key === '/') input.focus();
            if (key === 'p') hold();
            if (key === '.') draw();
            return '/p.'.includes(key);
        },
    };
}
