import {ask, exported} from '/console/api.js';
import {notice} from '/console/dialog.js';
import {fill, h} from '/console/dom.js';
import {addChild, deleteNode, editACL, editData} from '/console/editing.js';
import {ago, bytes, count, decode, forms, moment, visible} from '/console/format.js';
import {account} from '/console/login.js';

const rights = {c: 'create children', d: 'delete children', r: 'read', w: 'write', a: 'set the ACL'};

/** An entry of an access control list, in words. */
function words({scheme, id, permissions}) {
    // What follows a user's name is the hash of a password.
    const name = scheme === 'digest' ? id.split(':')[0] : id;
    const who = scheme === 'world' ? 'Everybody' : `${scheme} ${visible(name)}`;
    const all = permissions === 'cdrwa';
    return `${who} may ${all ? 'do everything' : [...permissions].map((letter) => rights[letter]).join(', ')}.`;
}

const happened = {created: 'created', deleted: 'deleted', written: 'data set', secured: 'ACL set',
    ended: 'deleted with its session'};

const headings = () => h('thead', {}, h('tr', {}, ['Time', 'Change', 'Session', 'Zxid'].map((name) => h('th', {}, name))));

/** Reads what the logs know of a node once somebody asks for it. */
function history(path) {
    const element = h('div', {class: 'history'});
    const note = (words) => fill(element, h('p', {class: 'dim'}, words));
    async function read() {
        note('Reading the log …');
        try {
            const {changes, isWhole} = await ask('history', {path});
            const rest = isWhole ? '' : 'The logs are long; aviary log --path shows the rest.';
            if (changes.length === 0) return note(rest || 'The logs that are left have no change of this node.');
            fill(element, h('div', {class: 'scroll'}, h('table', {}, headings(), h('tbody', {}, changes.map((change) =>
                h('tr', {}, h('td', {}, moment(change.time)), h('td', {}, happened[change.kind]),
                    h('td', {}, change.session, change.address && h('span', {class: 'dim'}, ` ${change.address}`)),
                    h('td', {class: 'dim'}, change.zxid)))))),
            rest && h('p', {class: 'dim'}, rest));
        } catch (error) {
            note(error.message);
        }
    }
    fill(element, h('button', {class: 'quiet', onclick: read}, 'Show history'));
    return element;
}

const omissions = {
    unreadable: (number) => `${count(number, 'subtree')} that you may not read`,
    ephemeral: (number) => count(number, 'ephemeral node'),
    passwordHashes: (number) => `the password hashes in ${count(number, 'ACL')} (seeing them needs the ADMIN permission)`,
};

function save(content, type, path, extension) {
    const href = URL.createObjectURL(new Blob([content], {type}));
    h('a', {href, download: `${path.slice(1).replaceAll('/', '-') || 'root'}.${extension}`}).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
}

const downloadData = (path) => ask('node', {path, whole: true}).then(
    ({data}) => save(decode(data), 'application/octet-stream', path, 'bin'),
    (error) => notice(`Cannot download ${visible(path)}`, error.message));

/** Describes the owner of an ephemeral node, after asking the other members. */
async function remoteOwner(node) {
    try {
        const {session, server, address, unexamined} = await ask('owner', {path: node.path});
        if (address) return `session ${session} from ${visible(address)}, on ${server}; ephemeral`;
        if (unexamined.length === 0) return `session ${session}, disconnected but not yet expired; ephemeral`;
        return `session ${session}; ephemeral. It may be connected to ${unexamined.join(' or ')}. To list its clients, `
            + 'a member must be reachable, run Aviary, and have cons in 4lw.commands.whitelist.';
    } catch (error) {
        return `session ${node.owner}; ephemeral. ${error.message}`;
    }
}

/** Saves a subtree as a file for the shell's import, and says what it lacks. */
async function download(path) {
    let lines;
    try {
        lines = await exported(path);
    } catch (error) {
        return notice(`Cannot export ${visible(path)}`, error.message);
    }
    save(lines, 'application/jsonl', path, 'jsonl');
    const omitted = Object.entries(JSON.parse(lines.slice(0, lines.indexOf('\n'))).omitted ?? {});
    if (omitted.length === 0) return;
    notice('The export is incomplete', `It omits ${omitted.map(([kind, number]) => omissions[kind](number)).join('; ')}.`);
}

/** Calls `written` with the path of a node that was made, changed or deleted here. */
export function nodeView(written) {
    const element = h('section', {class: 'node', 'aria-label': 'Node'});
    let form = null;
    let shown = null;
    let past = null;
    let current = null;
    let owner = {};

    /** Keeps its element between redraws, so that the text does not flicker while other members are asked. */
    function ownerOf(node) {
        if (node.ownerAddress) return `session ${node.owner} from ${node.ownerAddress}; ephemeral`;
        if (owner.session !== node.owner) {
            owner = {session: node.owner, label: h('span', {}, `session ${node.owner}; ephemeral`)};
        }
        const asked = owner;
        asked.pending ??= remoteOwner(node).then((text) => {
            fill(asked.label, text);
            asked.pending = null;
        });
        return asked.label;
    }

    function draw(node) {
        current = node;
        const data = decode(node.data);
        const all = forms(data);
        const chosen = all.find(([name]) => name === form) ?? all[0];
        const empty = node.isNull ? 'This node has no data.' : 'The data of this node is empty.';
        const link = (name, path) => h('a', {href: `/?${new URLSearchParams({page: 'tree', path})}`}, name);
        const parts = node.path.split('/').filter(Boolean);
        const crumbs = parts.map((name, index) =>
            ['/', link(visible(name), `/${parts.slice(0, index + 1).join('/')}`)]).flat();
        fill(element,
            h('h1', {}, crumbs.length ? crumbs : '/'),
            h('p', {class: 'lead'}, `Changed ${ago(node.changed)}, version ${node.version}, ${bytes(node.bytes)}`),
            h('div', {class: 'toolbar'}, h('div', {class: 'tabs', role: 'group', 'aria-label': 'Show the data as'},
                data.length ? all.map(([name]) => h('button', {class: 'quiet', 'aria-pressed': String(name === chosen[0]),
                    onclick: () => {
                        form = name;
                        draw(node);
                    }}, name)) : []), tools(node)),
            data.length ? h('pre', {class: 'data', tabindex: 0}, chosen[1]) : h('p', {class: 'dim'}, empty),
            node.isCut ? h('p', {class: 'dim'}, 'Truncated to the first 64 KiB. ',
                h('button', {class: 'quiet whole', onclick: () => downloadData(node.path)}, 'Download all of it')) : null,
            h('h2', {}, 'Access and watches'),
            h('dl', {class: 'facts'},
                fact('Access', node.acl.map((entry) => h('div', {}, words(entry)))),
                node.owner && fact('Owner', ownerOf(node)),
                fact('Watched by', node.watchers.length
                    ? node.watchers.map((session) => h('div', {}, `session ${session}`))
                    : 'nobody on this server')),
            h('h2', {}, 'Stat'),
            h('dl', {class: 'facts'},
                fact('Created', `${moment(node.created)}, czxid ${node.czxid}`),
                fact('Data changed', `${moment(node.changed)}, mzxid ${node.mzxid}`),
                fact('Children', `${count(node.children, 'child', 'children')}, pzxid ${node.pzxid}`)),
            h('h2', {}, 'History'), past);
    }

    /** What can be done with a node, each by its key as well. */
    const tools = (node) => h('div', {class: 'tools', role: 'group', 'aria-label': 'Actions'},
        h('button', {class: 'quiet export', onclick: () => download(node.path)}, 'Export'),
        !account.readOnly && writingTools(node));

    const writingTools = (node) => [
        h('button', {class: 'quiet', onclick: edit}, 'Edit'),
        !node.owner && h('button', {class: 'quiet', onclick: add}, 'Add child'),
        h('button', {class: 'quiet', onclick: () => editACL(node.path).then((is) => is && written(node.path))}, 'Edit ACL'),
        node.path !== '/' && h('button', {class: 'quiet', onclick: () => deleteNode(node.path)
            .then((is) => is && written(node.path, true))}, 'Delete')];

    const edit = async () => {
        const {path} = current;
        if (await editData(path)) written(path);
    };

    const add = async () => {
        const path = await addChild(current.path);
        if (path) written(path);
    };

    const fact = (name, value) => [h('dt', {}, name), h('dd', {}, value)];

    return {
        element,
        key(key) {
            if (!current || account.readOnly) return false;
            if (key === 'e') edit();
            if (key === 'a' && !current.owner) add();
            return 'ea'.includes(key);
        },
        async show(path) {
            if (shown !== path) past = history(path);
            shown = path;
            try {
                const node = await ask('node', {path});
                if (shown === path) draw(node);
            } catch (error) {
                if (shown !== path) return;
                current = null;
                fill(element, h('h1', {}, visible(path)), h('p', {class: 'lead'}, error.message),
                    h('h2', {}, 'History'), past);
            }
        },
    };
}
