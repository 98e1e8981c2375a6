// @ts-check
import {ask} from '/console/api.js';
import {fill, h, nodeLink} from '/console/dom.js';
import {count, visible} from '/console/format.js';

const limits = {matches: 'Stopped at the limit of matches', time: 'Stopped at the time limit'};

/**
 * @typedef {{path: string, excerpt?: string}} Match
 * @typedef {{matches: Match[], searched: number, unreadable: number, limit?: keyof typeof limits}} Answer
 */

/**
 * @param {HTMLElement} page
 * @param {URLSearchParams} parameters
 * @param {(parameters: Record<string, string>) => void} go
 */
export function search(page, parameters, go) {
    const title = h('h1');
    const lead = h('p', {class: 'lead'});
    const list = h('div');
    const text = h('input', {type: 'search', placeholder: 'Name or data', 'aria-label': 'Name or data', required: true,
        spellcheck: 'false'});
    const top = h('input', {type: 'text', placeholder: '/', spellcheck: 'false'});
    const form = h('form', {class: 'tabs moments', onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        go({page: 'search', text: text.value, path: top.value.trim().replace(/\/+$/, '') || '/'});
    }}, text, h('label', {}, h('span', {class: 'dim'}, 'below'), top), h('button', {class: 'do'}, 'Search'));
    page.append(h('div', {class: 'column'}, title, lead, form, list));
    /** @type {{text: string, path: string}} */
    let query;

    /** @param {Answer} answer */
    function draw({matches, searched, unreadable, limit}) {
        title.textContent = `${limit ? 'At least ' : ''}${count(matches.length, 'match', 'matches')}`;
        lead.textContent = [
            `Searched ${count(searched, 'node')}.`,
            limit && `${limits[limit]}; narrow the text or the subtree.`,
            unreadable && `Skipped ${count(unreadable, 'subtree')} that you may not read.`,
        ].filter(Boolean).join(' ');
        fill(list, matches.length > 0 && h('table', {class: 'matches'},
            h('thead', {}, h('tr', {}, h('th', {}, 'Node'), h('th', {}, 'Matching data'))),
            h('tbody', {}, matches.map(({path, excerpt}) => h('tr', {}, h('td', {}, nodeLink(path)),
                h('td', {class: 'dim'}, visible((excerpt ?? '').replace(/\s+/g, ' '))))))));
    }

    /** @param {URLSearchParams} next */
    async function run(next) {
        const own = query = {text: next.get('text') ?? '', path: next.get('path') ?? '/'};
        [text.value, top.value] = [own.text, own.path];
        fill(list);
        title.textContent = own.text ? 'Searching …' : 'Search the tree';
        lead.textContent = 'Finds text in the names and data of the nodes that you may read.';
        if (!own.text) return text.focus();
        try {
            const answer = await ask('search', own);
            if (query === own) draw(answer);
        } catch (error) {
            if (query === own) title.textContent = /** @type {Error} */ (error).message;
        }
    }

    run(parameters);
    return {
        move: run,
        /** @param {string} key */
        key(key) {
            if (key === '/') text.select();
            if (key === '.') run(new URLSearchParams(query));
            return '/.'.includes(key);
        },
    };
}
