import {ask} from '/console/api.js';
import {h} from '/console/dom.js';
import {visible} from '/console/format.js';
import {nodeView} from '/console/node.js';

const rowHeight = 26;
const pageSize = 200;

class Branch {
    constructor(path, parent, fields) {
        this.path = path;
        this.parent = parent;
        Object.assign(this, fields);
        /** As many places as there are children; those not read yet are empty. */
        this.list = null;
    }

    get depth() { return this.parent ? this.parent.depth + 1 : 0; }

    at(name) { return this.path === '/' ? `/${name}` : `${this.path}/${name}`; }
}

export function tree(page, parameters, go) {
    const root = new Branch('/', null, {name: '/', children: 0});
    const known = new Map([['/', root]]);
    const glowing = new Map();
    let rows = [];
    let selected = parameters.get('path') ?? '/';

    const canvas = h('div');
    const view = h('div', {class: 'tree', role: 'tree', tabindex: 0, 'aria-label': 'Nodes', onscroll: draw},
        canvas);
    const input = h('input', {type: 'text', placeholder: 'Go to a path', 'aria-label': 'Go to a path',
        spellcheck: 'false', autocomplete: 'off'});
    const form = h('form', {onsubmit: (event) => {
        event.preventDefault();
        select(input.value.trim().replace(/(.)\/+$/, '$1') || '/');
        view.focus();
    }}, input);
    const detail = nodeView(written);
    page.append(h('div', {class: 'panes'}, h('div', {class: 'side'}, form, view), detail.element));
    const observer = new ResizeObserver(draw);
    observer.observe(view);

    // MARK: Reading

    function open(branch) {
        if (branch.list) return pending.get(`${branch.path}\n0`);
        branch.list = [];
        return fill(branch, 0);
    }

    /** The pages that are being read. */
    const pending = new Map();

    /** Reads the page that has the child at this index. */
    function fill(branch, index) {
        const start = Math.floor(index / pageSize) * pageSize;
        const key = `${branch.path}\n${start}`;
        if (!pending.has(key)) pending.set(key, read(branch, start).finally(() => pending.delete(key)));
        return pending.get(key);
    }

    /** The child with this name, from whichever page has it; undefined if there is none. */
    async function child(branch, name) {
        await open(branch);
        const find = () => branch.list?.find((each) => each?.name === name);
        if (find() || !(branch.list?.length > pageSize)) return find();
        try {
            const {start} = await ask('children', {path: branch.path, after: name, limit: 0});
            await fill(branch, Math.max(0, start - 1));
        } catch (error) {
            branch.problem = error.message;
        }
        return find();
    }

    async function read(branch, start) {
        try {
            const answer = await ask('children', {path: branch.path, start, limit: pageSize});
            if (!branch.list) return;
            branch.list.length = answer.count;
            branch.children = answer.count;
            answer.children.forEach((child, index) => {
                const path = branch.at(child.name);
                const found = known.get(path) ?? new Branch(path, branch, child);
                Object.assign(found, child);
                known.set(path, found);
                branch.list[start + index] = found;
            });
            branch.problem = null;
        } catch (error) {
            branch.problem = error.message;
        }
        arrange();
    }

    /** Reads what is on screen of a list again. */
    function refresh(branch) {
        if (!branch?.list) return;
        const seen = rows.slice(...onScreen()).filter((row) => row.parent === branch).map((row) => row.index);
        const starts = new Set([0, ...seen.map((index) => Math.floor(index / pageSize) * pageSize)]);
        branch.list = new Array(branch.list.length);
        return Promise.all([...starts].map((start) => fill(branch, start)));
    }

    /** The list may not follow by itself: a node that this login may write and not read is not announced. */
    async function written(path, isGone = false) {
        const parent = path.slice(0, path.lastIndexOf('/')) || '/';
        await refresh(known.get(parent));
        const next = isGone ? parent : path;
        if (next === selected) detail.show(next);
        else go({page: 'tree', path: next}, true);
    }

    // MARK: Drawing

    function arrange() {
        rows = [{branch: root}];
        const add = (branch) => {
            branch.list && Array.from(branch.list).forEach((child, index) => {
                rows.push({branch: child, parent: branch, index});
                if (child?.list) add(child);
            });
        };
        add(root);
        canvas.style.height = `${rows.length * rowHeight}px`;
        draw();
    }

    function onScreen() {
        const first = Math.floor(view.scrollTop / rowHeight);
        return [Math.max(0, first - 8), first + Math.ceil(view.clientHeight / rowHeight) + 8];
    }

    function draw() {
        const [first, last] = onScreen();
        canvas.replaceChildren(...rows.slice(first, last).map((row, offset) => {
            if (!row.branch) fill(row.parent, row.index);
            return element(row, first + offset);
        }));
    }

    function element(row, index) {
        const {branch} = row;
        const depth = branch ? branch.depth : row.parent.depth + 1;
        const classes = ['row', branch?.ephemeral && 'ephemeral', branch && glowing.has(branch.path) && 'glow'];
        const item = h('div', {class: classes.filter(Boolean).join(' '), role: 'treeitem',
            'aria-level': depth + 1, 'aria-selected': String(branch?.path === selected),
            'aria-expanded': branch?.children ? String(Boolean(branch.list)) : null,
            onclick: () => branch && choose(branch),
            ondblclick: () => branch && toggle(branch)},
        h('span', {class: 'twig', onclick: (event) => {
            event.stopPropagation();
            if (branch) toggle(branch);
        }}, branch?.children ? (branch.list ? '▾' : '▸') : ''),
        h('span', {class: 'label'}, branch ? visible(branch.name) : '…'),
        branch?.children ? h('span', {class: 'count'}, branch.children.toLocaleString('en')) : null);
        item.style.top = `${index * rowHeight}px`;
        item.style.paddingLeft = `${12 + depth * 14}px`;
        return item;
    }

    function toggle(branch) {
        if (branch.list) {
            branch.list = null;
            arrange();
        } else if (branch.children) open(branch);
    }

    // MARK: Choosing

    function choose(branch) { go({page: 'tree', path: branch.path}, true); }

    async function select(path) {
        if (path !== selected) return go({page: 'tree', path}, true);
        input.value = path === '/' ? '' : path;
        detail.show(path);
        // Opens the way there, as far as there is one.
        let branch = root;
        await open(root);
        for (const name of path.split('/').filter(Boolean)) {
            branch = await child(branch, name);
            if (!branch) break;
        }
        arrange();
        reveal();
    }

    function reveal() {
        const index = rows.findIndex((row) => row.branch?.path === selected);
        if (index < 0) return;
        const top = index * rowHeight;
        if (top < view.scrollTop) view.scrollTop = top;
        if (top + rowHeight > view.scrollTop + view.clientHeight) {
            view.scrollTop = top + rowHeight - view.clientHeight;
        }
        draw();
    }

    function step(by) {
        chooseRow(Math.max(0, rows.findIndex((row) => row.branch?.path === selected) + by));
    }

    async function chooseRow(index) {
        const row = rows[index];
        if (!row) return;
        if (!row.branch) await fill(row.parent, row.index);
        const branch = row.branch ?? row.parent.list?.[row.index];
        if (branch) choose(branch);
    }

    // MARK: What happens

    const stale = new Map();

    /** Reads everything on screen again, after a login or changes that were not listed. */
    function reload() {
        const parents = rows.slice(...onScreen()).map((row) => row.parent);
        for (const branch of new Set([root, known.get(selected), ...parents])) refresh(branch);
        detail.show(selected);
    }

    function reloadSoon() {
        if (stale.has(null)) return;
        stale.set(null, setTimeout(() => {
            stale.delete(null);
            reload();
        }, 2000));
    }

    function glow(path) {
        let shown = path;
        while (shown !== '/' && !rows.some((row) => row.branch?.path === shown)) {
            shown = shown.slice(0, shown.lastIndexOf('/')) || '/';
        }
        clearTimeout(glowing.get(shown));
        glowing.set(shown, setTimeout(() => {
            glowing.delete(shown);
            draw();
        }, 2000));
    }

    select(selected);
    return {
        move(next) {
            const path = next.get('path') ?? '/';
            if (path === selected) return;
            selected = path;
            select(path);
        },
        changes({changes, more}) {
            if (more > 0) reloadSoon();
            if (changes.some(({path}) => path === selected)) detail.show(selected);
            for (const {type, path} of changes) {
                if (type !== 'children') glow(path);
                const parent = type === 'children' ? path : path.slice(0, path.lastIndexOf('/')) || '/';
                const branch = known.get(parent);
                if (type === 'changed' || !branch || stale.has(parent)) continue;
                // A list that changes all the time is read twice a second.
                stale.set(parent, setTimeout(() => {
                    stale.delete(parent);
                    if (branch.list) refresh(branch);
                    else if (branch.parent) refresh(branch.parent);
                }, 500));
            }
            draw();
        },
        key(key) {
            const branch = known.get(selected);
            switch (key) {
            case '/': input.focus(); input.select(); return true;
            case 'j': case 'ArrowDown': step(1); return true;
            case 'k': case 'ArrowUp': step(-1); return true;
            case 'Home': chooseRow(0); return true;
            case 'End': chooseRow(rows.length - 1); return true;
            case 'l': case 'ArrowRight': if (branch && !branch.list) toggle(branch); return true;
            case 'h': case 'ArrowLeft':
                if (branch?.list) toggle(branch);
                else if (branch?.parent) choose(branch.parent);
                return true;
            case 'Enter': if (branch) toggle(branch); return true;
            case 'y': navigator.clipboard?.writeText(selected); return true;
            case '.': reload(); return true;
            default: return detail.key(key);
            }
        },
        close() {
            observer.disconnect();
            for (const timer of [...glowing.values(), ...stale.values()]) clearTimeout(timer);
        },
    };
}
