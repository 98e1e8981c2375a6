import {activity, forget, interrupt, note, observe} from '/console/activity.js';
import {listen} from '/console/api.js';
import {h} from '/console/dom.js';
import {compare} from '/console/compare.js';
import {ensemble, measure} from '/console/ensemble.js';
import {visible} from '/console/format.js';
import {account, accountButton} from '/console/login.js';
import {search} from '/console/search.js';
import {sessions} from '/console/sessions.js';
import {settings} from '/console/settings.js';
import {storage} from '/console/storage.js';
import {tree} from '/console/tree.js';
import {watches} from '/console/watches.js';

const pages = {
    ensemble: {title: 'Ensemble', key: 'e', open: ensemble},
    tree: {title: 'Tree', key: 't', open: tree},
    search: {title: 'Search', key: 'f', open: search},
    sessions: {title: 'Sessions', key: 's', open: sessions},
    watches: {title: 'Watches', key: 'w', open: watches},
    activity: {title: 'Activity', key: 'a', open: activity},
    storage: {title: 'Storage', key: 'd', open: storage},
    compare: {title: 'Compare', key: 'c', open: compare},
    settings: {title: 'Settings', key: 'o', open: settings},
};

const page = document.getElementById('page');
const live = h('div', {class: 'live lost', role: 'status'}, h('span', {}, 'connecting'));
const place = h('span', {class: 'place'});
const links = Object.entries(pages).map(([name, {title}]) =>
    h('a', {href: `/?page=${name}`, 'data-page': name}, title));

document.getElementById('head').append(
    h('a', {class: 'name', href: '/'}, h('img', {src: '/console/icon.svg', alt: ''}), h('span', {}, 'Aviary')),
    place,
    h('nav', {'aria-label': 'Pages'}, links),
    live,
    accountButton,
    h('button', {class: 'quiet', onclick: theme, 'aria-label': 'Light or dark theme'}, '◐'),
    h('button', {class: 'quiet', onclick: help, 'aria-label': 'Keyboard shortcuts'}, '?'));

/** The page that is open: what it wants to hear, and what its keys do. */
let current = {};
let latest = null;

function show() {
    const parameters = new URLSearchParams(location.search);
    const name = pages[parameters.get('page')] ? parameters.get('page') : 'ensemble';
    for (const link of links) {
        if (link.dataset.page !== name) {
            link.removeAttribute('aria-current');
            continue;
        }
        link.setAttribute('aria-current', 'page');
        // Small screens have no room for all of them.
        link.scrollIntoView({block: 'nearest', inline: 'center'});
    }
    if (current.name === name && current.move) return current.move(parameters);
    current.close?.();
    page.replaceChildren();
    current = {name, ...pages[name].open(page, parameters, go)};
    showPlace();
    if (latest) current.state?.(latest);
}

/** Names the ensemble and the host, since tunnels make every member's address the same. */
function showPlace() {
    const names = [latest?.name, latest?.host].filter(Boolean).map(visible);
    if (latest) place.textContent = place.title = names.join(' · ');
    document.title = [pages[current.name].title, place.textContent || 'Aviary'].join(' · ');
}

/** Changes the address, so that a link shows a colleague the same. */
function go(parameters, replace = false) {
    const address = `/?${new URLSearchParams(parameters)}`;
    if (replace) history.replaceState(null, '', address);
    else history.pushState(null, '', address);
    show();
}

document.addEventListener('click', (event) => {
    const link = event.target.closest?.('a[href^="/?"]');
    if (!link || event.metaKey || event.ctrlKey) return;
    event.preventDefault();
    history.pushState(null, '', link.getAttribute('href'));
    show();
});
addEventListener('popstate', show);
const reconnect = listen({
    state(state) {
        latest = state;
        measure(state);
        observe();
        showPlace();
        const trouble = !state.logWritable ? 'log not writable' : !state.serves && 'not serving';
        live.className = trouble ? 'live bad' : 'live';
        live.firstChild.textContent = trouble ? `${state.mode}, ${trouble}` : state.mode;
        page.classList.remove('stale');
        current.state?.(state);
    },
    changes(news) {
        note(news);
        current.changes?.(news);
    },
    missed() {
        interrupt();
        current.key?.('.');
    },
    lost() {
        latest = null;
        interrupt();
        live.className = 'live bad';
        live.firstChild.textContent = 'no answer, retrying';
        if (current.lost) current.lost();
        else page.classList.add('stale');
    },
});

// The stream has the changes that its login may read.
let streamUser;
document.addEventListener('account', () => {
    const user = JSON.stringify([account.user, account.nodes > 0, account.verified, account.hidden]);
    if (streamUser !== undefined && user !== streamUser) {
        forget();
        reconnect();
    }
    streamUser = user;
    current.key?.('.');
});

// MARK: Keys

let afterG = 0;

document.addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]')) return;
    if (event.target.matches('input, textarea, select')) {
        if (event.key === 'Escape') event.target.blur();
        return;
    }
    const isSecond = Date.now() - afterG < 1500;
    afterG = event.key === 'g' && !isSecond ? Date.now() : 0;
    if (isSecond) {
        const found = Object.entries(pages).find(([, {key}]) => key === event.key);
        if (found) {
            event.preventDefault();
            return go({page: found[0]});
        }
    }
    if (event.key === '?') return help();
    if (current.key?.(event.key)) event.preventDefault();
});

function help() {
    const keys = [
        ...Object.values(pages).map(({title, key}) => [`g ${key}`, title.toLowerCase()]),
        ['/', 'go to a path, or filter'], ['j k', 'down and up in the tree'],
        ['Home End', 'the first and the last node'],
        ['l h', 'open and close a node'], ['e', 'edit the data'],
        ['a', 'add a child'], ['y', 'copy the path'], ['.', 'reload'],
        ['p', 'pause the activity'], ['?', 'this list'],
    ];
    const dialog = h('dialog', {onclose: () => dialog.remove()},
        h('h1', {}, 'Keyboard shortcuts'),
        h('dl', {class: 'facts'}, keys.map(([key, use]) =>
            [h('dt', {}, key.split(' ').map((part) => [h('kbd', {}, part), ' '])), h('dd', {}, use)]).flat()),
        h('form', {method: 'dialog'}, h('button', {class: 'quiet', autofocus: true}, 'Close')));
    document.body.append(dialog);
    dialog.showModal();
}

function theme() {
    const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
    const root = document.documentElement;
    const next = (root.dataset.theme ?? (isDark ? 'dark' : 'light')) === 'dark' ? 'light' : 'dark';
    root.dataset.theme = next;
    localStorage.setItem('theme', next);
}

const chosen = localStorage.getItem('theme');
if (chosen) document.documentElement.dataset.theme = chosen;
show();
