import {ask} from '/console/api.js';
import {fill, h} from '/console/dom.js';
import {count, visible} from '/console/format.js';

/** Where an entry was written. */
function place({line, source, isDefault}) {
    if (line) return `line ${line}`;
    return source || (isDefault ? 'default' : 'derived');
}

export function settings(page, parameters, go) {
    const title = h('h1', {}, 'Loading …');
    const lead = h('p', {class: 'lead'});
    const list = h('div');
    const input = h('input', {type: 'search', placeholder: 'Filter', 'aria-label': 'Filter', spellcheck: 'false',
        oninput: draw});
    const choices = [['Set here', false], ['All', true]].map(([name, isAll]) =>
        h('button', {class: 'quiet', onclick: () => choose(isAll)}, name));
    page.append(h('div', {class: 'column'}, title, lead, h('div', {class: 'tabs'}, input, choices), list));
    let answer = null;
    let showsAll = parameters.get('all') !== null;

    function choose(isAll) {
        go(isAll ? {page: 'settings', all: ''} : {page: 'settings'}, true);
    }

    function draw() {
        choices.forEach((choice, index) => choice.setAttribute('aria-pressed', String(showsAll === (index === 1))));
        if (!answer) return;
        const wanted = input.value.toLowerCase();
        const isWanted = (row) => `${row.key} ${row.value ?? ''} ${row.meaning ?? row.reason}`.toLowerCase()
            .includes(wanted);
        const own = answer.sections.flatMap((section) => section.settings).filter((row) => !row.isDefault);
        title.textContent = `${count(own.length, 'setting')} differ${own.length === 1 ? 's' : ''} from the defaults`;
        lead.textContent = answer.file ? `Lines are those of ${visible(answer.file)} when the server started.`
            : 'The server was started without a file.';
        const sections = answer.sections.map(({title: name, settings: rows}) =>
            [name, rows.filter((row) => (showsAll || !row.isDefault) && isWanted(row))]);
        const idle = answer.ineffective.filter(isWanted);
        fill(list, ...sections.filter(([, rows]) => rows.length).map(([name, rows]) => [h('h2', {}, name),
            h('table', {class: 'settings'}, h('tbody', {}, rows.map(line)))]).flat(),
        idle.length > 0 && [h('h2', {}, 'Without effect'), h('table', {class: 'settings'}, h('tbody', {},
            idle.map((row) => line({...row, value: '', meaning: `${row.reason[0].toUpperCase()}${row.reason
                .slice(1)}.`}))))],
        !idle.length && sections.every(([, rows]) => rows.length === 0)
            && h('p', {class: 'empty'}, showsAll ? 'No key, value or meaning has this in it.'
                : 'None of the settings that were made has this in it. All shows the defaults too.'));
    }

    // A key's description is Markdown, with links to pages that the console does not have.
    const plain = (text) => text.replaceAll('`', '').replace(/\[([^\]]+)\]\([^)]+\)/g, '$1');
    const line = (row) => h('tr', {class: row.isDefault && 'dim'},
        h('td', {}, h('div', {}, visible(row.key)), h('div', {class: 'dim'}, plain(row.meaning))),
        h('td', {}, visible(row.value), row.unit && h('span', {class: 'dim'}, ` ${row.unit}`)), h('td', {class: 'dim'}, place(row)));

    async function read() {
        try {
            answer = await ask('settings');
            draw();
        } catch (error) {
            title.textContent = error.message;
        }
    }

    read();
    return {
        move(next) {
            showsAll = next.get('all') !== null;
            draw();
        },
        key(key) {
            if (key === '/') input.focus();
            if (key === '.') read();
            return '/.'.includes(key);
        },
    };
}
