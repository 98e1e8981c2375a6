import {ask, sendFile} from '/console/api.js';
import {fill, h, nodeLink} from '/console/dom.js';
import {count, decode, forms, visible} from '/console/format.js';

const signs = {added: '+', removed: '−', changed: '~'};
const spans = [['10 minutes', 10], ['an hour', 60], ['a day', 24 * 60]];
const pollMilliseconds = 400;
/** With so few differences, each is open. */
const fewDifferences = 5;
const mostLines = 200;

/** What the data of a node says, in lines. */
function lines(base64) {
    const [[, shown]] = base64 === null ? [['', '']] : forms(decode(base64));
    return shown === '' ? [] : shown.split('\n');
}

/** The lines of two texts, each with a sign: it went, it came, or it stayed. */
function merge(one, other) {
    // How many lines can stay of what follows two places.
    const common = Array.from({length: one.length + 1}, () => new Uint16Array(other.length + 1));
    for (let i = one.length - 1; i >= 0; i -= 1) {
        for (let k = other.length - 1; k >= 0; k -= 1) {
            common[i][k] = one[i] === other[k] ? common[i + 1][k + 1] + 1
                : Math.max(common[i + 1][k], common[i][k + 1]);
        }
    }
    const rows = [];
    let [i, k] = [0, 0];
    while (i < one.length || k < other.length) {
        if (i < one.length && k < other.length && one[i] === other[k]) {
            rows.push([' ', one[i]]);
            i += 1;
            k += 1;
        } else if (k === other.length || (i < one.length && common[i + 1][k] >= common[i][k + 1])) {
            rows.push(['−', one[i]]);
            i += 1;
        } else {
            rows.push(['+', other[k]]);
            k += 1;
        }
    }
    return rows;
}

const classes = {' ': 'dim', '−': 'gone', '+': 'come'};

/** What differs, with a line around it. */
function difference(before, after) {
    const rows = merge(lines(before).slice(0, mostLines), lines(after).slice(0, mostLines));
    const isNear = (index) => rows.slice(Math.max(0, index - 1), index + 2).some(([sign]) => sign !== ' ');
    return rows.filter((_, index) => isNear(index)).map(([sign, line]) =>
        h('div', {class: classes[sign]}, `${sign} ${visible(line)}`));
}

export function compare(page, parameters, go) {
    const title = h('h1');
    const lead = h('p', {class: 'lead'});
    const list = h('div');
    const field = (name, label, placeholder) => h('input', {type: 'text', 'aria-label': label, placeholder,
        value: parameters.get(name) ?? '', spellcheck: 'false', autocomplete: 'off'});
    const from = field('from', 'From', '2026-11-21 04:46, or 0x1f');
    const to = field('to', 'To', 'now');
    const form = h('form', {class: 'tabs moments', onsubmit: (event) => {
        event.preventDefault();
        choose(from.value.trim(), to.value.trim());
    }}, h('label', {}, 'From ', from), h('label', {}, 'to ', to), h('button', {class: 'quiet'}, 'Compare'));
    const file = h('input', {type: 'file', hidden: '', 'aria-label': 'A snapshot of another member',
        onchange: () => {
            readFile(file.files[0]);
            // So that the same file can be chosen again.
            file.value = '';
        }});
    form.append(file, h('button', {type: 'button', class: 'quiet', onclick: () => file.click(),
        title: 'A snapshot that the page of another member has saved, beside this member at the same transaction'},
    'Compare with a snapshot …'));
    page.append(h('div', {class: 'column'}, title, lead, form, list));
    let current = 0;

    function choose(start, end) {
        go({page: 'compare', from: start, ...(end && {to: end})});
    }

    /** A time as the server reads it, which is in UTC. */
    const since = (minutes) => new Date(Date.now() - minutes * 60000).toISOString().slice(0, 19).replace('T', ' ');

    function invite() {
        title.textContent = 'What has changed?';
        lead.textContent = 'Compares the tree at two zxids, or two times in UTC.';
        fill(list, h('p', {class: 'empty'}, 'Nodes that were added, removed and changed between them are listed '
            + 'here. Since ', spans.map(([name, minutes], index) => [index > 0 && (index < 2 ? ', ' : ' or '),
            h('button', {class: 'quiet', onclick: () => choose(since(minutes), '')}, name)]).flat(), ' ago?'));
    }

    async function read(start, end) {
        const own = ++current;
        from.value = start;
        to.value = end;
        if (!start) return invite();
        title.textContent = 'Reading the logs …';
        lead.textContent = 'Clients do not wait for this.';
        fill(list);
        try {
            while (own === current) {
                const answer = await ask('compare', {from: start, to: end});
                if (own !== current) return;
                if (answer.isReady) return draw(answer);
                await new Promise((resolve) => setTimeout(resolve, pollMilliseconds));
            }
        } catch (error) {
            if (own !== current) return;
            title.textContent = 'This cannot be compared.';
            lead.textContent = error.message;
        }
    }

    /** What another member has, beside what this one had after the same transaction. */
    async function readFile(snapshot) {
        if (!snapshot) return;
        const own = ++current;
        title.textContent = 'Comparing …';
        lead.textContent = 'Clients do not wait for this.';
        fill(list);
        try {
            const answer = await sendFile('compare', snapshot);
            if (own !== current) return;
            draw(answer);
            lead.textContent = `${snapshot.name} beside this member after the same transaction, ${answer.to}. `
                + 'What is added is here only.';
        } catch (error) {
            if (own !== current) return;
            title.textContent = 'This cannot be compared.';
            lead.textContent = error.message;
        }
    }

    function draw({from: first, to: last, added, removed, changed, differences}) {
        const all = added + removed + changed;
        title.textContent = all ? `${count(added, 'node')} added, ${removed.toLocaleString('en')} removed, `
            + `${changed.toLocaleString('en')} changed` : 'No difference';
        lead.textContent = `Between zxids ${first} and ${last}.`;
        fill(list, differences.map((item) => {
            const {kind, path, before, after, hasOtherACL} = item;
            const link = nodeLink(path);
            const rows = before === after ? [] : difference(before, after);
            const note = [hasOtherACL && 'another ACL', kind === 'changed' && before === after && !hasOtherACL
                && 'written with the same data'].filter(Boolean).join(', ');
            const head = [h('span', {class: 'sign', title: kind, 'aria-label': kind}, signs[kind]), link,
                note && h('span', {class: 'dim'}, ` ${note}`)];
            return h('div', {class: 'change'}, rows.length === 0 ? head
                : h('details', {open: all <= fewDifferences}, h('summary', {}, head), h('pre', {}, rows)));
        }), all > differences.length && h('p', {class: 'dim'},
            `${count(all - differences.length, 'difference')} more; aviary snapshot --diff lists all.`));
    }

    const start = (next) => read(next.get('from') ?? '', next.get('to') ?? '');
    start(parameters);
    return {
        move: start,
        close() { current += 1; },
        key(key) {
            if (key === '/') from.focus();
            if (key === '.') start(new URLSearchParams(location.search));
            return '/.'.includes(key);
        },
    };
}
