import {ask, send} from '/console/api.js';
import {confirm, field, notice} from '/console/dialog.js';
import {fill, h} from '/console/dom.js';
import {count, decode, encode, text, visible} from '/console/format.js';
import {account, allow} from '/console/login.js';

const area = (value, properties) => {
    const element = h('textarea', {spellcheck: 'false', ...properties});
    element.defaultValue = value;
    return element;
};

const aclText = (acl) => acl.map(({scheme, id, permissions}) => `${scheme}:${id}:${permissions}`).join('\n');

const parentOf = (path) => path.slice(0, path.lastIndexOf('/')) || '/';
const nameOf = (path) => path.slice(path.lastIndexOf('/') + 1);

/** A node's data to be edited: its text, and how its lines end. Null: it would not come back as it was. */
function editable(node) {
    let whole;
    try {
        whole = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(decode(node.data));
    } catch {
        return null;
    }
    // Browsers make every end of a line the same.
    const end = whole.includes('\r\n') ? '\r\n' : '\n';
    const plain = whole.replaceAll(end, '\n');
    return /[\u0000-\u0008\u000b-\u001f]/.test(plain) || plain.replaceAll('\n', end) !== whole ? null : {plain, end};
}

/**
 * The node as it is now, once writing is allowed; null: it is not. What was read before somebody logged in may lack
 * parts of its ACL.
 */
async function begin(path, permission) {
    // The parent's ACL decides who may delete a node.
    if (!await allow(permission === 'd' ? parentOf(path) : path, permission)) return null;
    try {
        return await ask('node', {path, whole: permission === 'w'});
    } catch (error) {
        return await notice(visible(path), error.message) || null;
    }
}

/** Why a text is not JSON; null if it is. */
function jsonError(plain) {
    try {
        JSON.parse(plain.replace(/^\ufeff/, ''));
        return null;
    } catch (error) {
        return error.message;
    }
}

/** Only objects and arrays count: a bare number is as likely to be plain text. */
const isJSON = (plain) => /^\s*[[{]/.test(plain) && !jsonError(plain);

/** Each resolves with whether something was written. */
export async function editData(path) {
    const node = await begin(path, 'w');
    if (!node) return false;
    const found = editable(node);
    if (!found) {
        return notice(visible(node.path),
            'This data is binary, or has mixed line endings. Replace it with: aviary shell set --file FILE PATH');
    }
    const own = area(found.plain, {'aria-label': 'Data', class: 'data', rows: 16, autofocus: true});
    const theirs = h('div');
    let {version} = node;
    let stored = found.plain;
    let warnedText = null;
    return confirm(visible(node.path), [own, theirs], 'Save', async () => {
        const problem = isJSON(stored) && own.value !== warnedText && jsonError(own.value);
        if (problem) {
            warnedText = own.value;
            throw new Error(`This node holds JSON, and your text is not valid JSON: ${problem}. Save again to write it anyway.`);
        }
        try {
            await send('set', {path: node.path, data: encode(own.value.replaceAll('\n', found.end)), version});
        } catch (error) {
            const now = await ask('node', {path: node.path, whole: true}).catch(() => null);
            if (!now || now.version === version) throw error;
            version = now.version;
            stored = text(decode(now.data)) ?? '';
            fill(theirs, h('pre', {class: 'data', 'aria-label': 'Current data'}, text(decode(now.data)) ?? 'Binary data'));
            throw new Error('Somebody has changed this node since you read it, to the text above. '
                + 'Save again to replace it.');
        }
    }, {wide: true});
}

export async function editACL(path) {
    const node = await begin(path, 'a');
    if (!node) return false;
    const list = area(aclText(node.acl), {'aria-label': 'ACL', rows: Math.max(4, node.acl.length + 1), autofocus: true});
    return confirm(`ACL of ${visible(node.path)}`, [
        list,
        h('p', {class: 'dim'}, 'One entry per line. c creates and d deletes children, r reads, w writes, a sets the ACL. '
            + (account.user ? 'auth::cdrwa stands for you.' : '')),
    ], 'Save', () => send('acl', {path: node.path, acl: list.value, version: node.aclVersion}), {wide: true});
}

/** Resolves with the path of the new node, or null. */
export async function addChild(parent) {
    if (!await allow(parent, 'c')) return null;
    // A parent's ACL may allow creating and not reading, or hide its password hashes.
    const known = await ask('node', {path: parent}).then(({acl}) => acl, () => []);
    const isUsable = known.length > 0 && !known.some(({scheme, id}) => scheme === 'digest' && id.endsWith(':x'));
    const name = h('input', {required: true, spellcheck: 'false', autocomplete: 'off', autofocus: true});
    const content = area('', {rows: 8});
    const list = area(isUsable ? aclText(known) : account.user ? 'auth::cdrwa' : '', {class: 'acl', rows: Math.max(2, known.length)});
    const path = () => `${parent === '/' ? '' : parent}/${name.value}`;
    const isDone = await confirm(`Add a child to ${visible(parent)}`, [
        field('Name', name), field('Data', content),
        field(`ACL${isUsable ? ', copied from the parent' : ''}${account.user ? '; auth::cdrwa is only you' : ''}`, list),
    ], 'Create', () => send('create', {path: path(), data: encode(content.value), acl: list.value}), {wide: true});
    return isDone ? path() : null;
}

export async function deleteNode(path) {
    const node = await begin(path, 'd');
    if (!node) return false;
    let below = 0;
    let ephemerals = 0;
    try {
        if (node.children) ({count: below, ephemerals} = await ask('below', {path: node.path}));
    } catch (error) {
        return notice(visible(node.path), error.message);
    }
    const name = visible(nameOf(node.path));
    const typed = h('input', {required: true, spellcheck: 'false', autocomplete: 'off', autofocus: true});
    const remove = () => {
        if (below && typed.value !== name) throw new Error(`This is not ${name}.`);
        return send('delete', {path: node.path, version: node.version, below});
    };
    const owned = node.owner
        ? `This node belongs to the live session ${node.owner}${node.ownerAddress ? ` of ${node.ownerAddress}` : ''}.`
        : ephemerals > 0 && `${count(ephemerals, 'node')} below it ${ephemerals === 1 ? 'belongs' : 'belong'} to a live session.`;
    const warning = owned && h('p', {class: 'caution', role: 'alert'},
        `${owned} If that is a lock or a leadership, another client can take it while the owner still acts on it.`);
    return confirm(`Delete ${visible(node.path)}?`, below ? [
        warning,
        h('p', {}, `${count(below, 'node')} below it ${below === 1 ? 'goes' : 'go'} with it.`),
        field(`Type ${name} to delete them all`, typed),
    ] : warning || h('p', {}, 'It has no children.'), below ? `Delete ${count(below + 1, 'node')}` : 'Delete', remove);
}
