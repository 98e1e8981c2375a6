import {ask} from '/console/api.js';
import {fill, h} from '/console/dom.js';
import {ago, bytes, count} from '/console/format.js';

const kinds = {snapshot: 'snapshot', log: 'log', replaced: 'set aside'};

/** When the next snapshot comes. */
function next({isWriting, transactionsLeft, bytesLeft}) {
    if (isWriting) return 'A snapshot is being written.';
    const size = bytesLeft === null ? '' : `, or ${bytes(bytesLeft)} of log`;
    return `The next snapshot is due in ${count(transactionsLeft, 'transaction')}${size}.`;
}

/** What becomes of old files. */
function purge({purges, kept, purgedCount, purgedBytes}) {
    const what = `${count(purgedCount, 'file')} of ${bytes(purgedBytes)}`;
    if (!purges) {
        return 'Old files stay, as autopurge.purgeInterval is 0.'
            + (purgedCount ? ` A purge would remove ${what}.` : '');
    }
    return purgedCount ? `The next purge removes ${what} (keeping ${count(kept, 'snapshot')}).`
        : `Nothing to purge (keeping ${count(kept, 'snapshot')}).`;
}

/** One bar for each length of time; those without a sync are left out at both ends. */
function histogram({syncs, slower}) {
    const bars = syncs.map(({below, count: number}, index) => ({
        number, name: index < 2 ? (index ? '1 ms' : 'below 1 ms') : `${below / 2}–${below - 1} ms`}));
    bars.push({number: slower, name: 'longer'});
    const used = bars.map(({number}) => number > 0);
    const most = Math.max(...bars.map(({number}) => number));
    return h('table', {class: 'bars'}, h('tbody', {}, bars.slice(used.indexOf(true), used.lastIndexOf(true) + 1)
        .map(({number, name}) => {
            const bar = h('div');
            bar.style.width = `${(100 * number) / most}%`;
            return h('tr', {}, h('td', {class: 'number'}, name), h('td', {class: 'bar'}, number > 0 && bar),
                h('td', {class: 'number'}, number.toLocaleString('en')));
        })));
}

export function storage(page) {
    const column = h('div', {class: 'column'}, h('h1', {}, 'Loading …'));
    page.append(column);
    let age = 0;

    function draw(answer) {
        const {disks, files, fileCount, purges, syncs, slower, slowest, warnings, warningMilliseconds} = answer;
        const all = syncs.reduce((sum, {count: number}) => sum + number, slower);
        const facts = [
            ...disks.map(({directory, free, size}) => [disks.length > 1 ? `Free for ${directory}` : 'Disk free',
                `${bytes(free)} of ${bytes(size)}`]),
            ['Logs and snapshots', bytes(answer.bytes)],
            ['Slowest fsync', all ? `${slowest.toLocaleString('en')} ms` : '–'],
            [`fsyncs above ${warningMilliseconds.toLocaleString('en')} ms`, warnings.toLocaleString('en')],
        ];
        fill(column, h('h1', {}, next(answer)), h('p', {class: 'lead'}, purge(answer)),
            h('dl', {class: 'figures'}, facts.map(([name, value]) => h('div', {}, h('dt', {}, name),
                h('dd', {}, value)))),
            h('h2', {}, 'fsync latency'),
            all ? histogram(answer) : h('p', {class: 'dim'},
                'Nothing was written yet. Every write waits for an fsync of the log, whose times are shown here.'),
            h('h2', {}, count(fileCount, 'file')),
            h('div', {class: 'scroll'}, h('table', {}, h('thead', {}, h('tr', {}, h('th', {}, 'File'),
                h('th', {}, 'Kind'), h('th', {class: 'number'}, 'Size'), h('th', {}, 'Written'), h('th'))),
            h('tbody', {}, files.map((file) => h('tr', {}, h('td', {}, file.name), h('td', {}, kinds[file.kind]),
                h('td', {class: 'number'}, bytes(file.bytes)), h('td', {}, file.written ? ago(file.written) : '–'),
                h('td', {class: 'dim'}, file.isPurged && (purges ? 'will be removed' : 'not needed'))))))),
            fileCount > files.length && h('p', {class: 'dim'},
                `${count(fileCount - files.length, 'older file')} more.`));
    }

    async function read() {
        try {
            draw(await ask('storage'));
        } catch (error) {
            fill(column, h('h1', {}, error.message));
        }
    }

    read();
    return {
        state() { if (++age % 5 === 0) read(); },
        key(key) {
            if (key === '.') read();
            return key === '.';
        },
    };
}
