import {ask, send} from '/console/api.js';
import {confirm, field, notice} from '/console/dialog.js';
import {fill, h} from '/console/dom.js';
import {count, duration, visible} from '/console/format.js';

/** Who is at this browser, as the server sees it. Whoever shows some of it hears `account` on the document. */
export let account = {user: null, readOnly: true, administrator: false};
let unlockedUntil = 0;
let askedAt = 0;

export const accountButton = h('button', {class: 'quiet account', onclick: open}, 'Log in');

const unlockedFor = () => unlockedUntil - Date.now();

function show() {
    const isUnlocked = unlockedFor() > 0;
    accountButton.classList.toggle('mark', isUnlocked);
    accountButton.title = isUnlocked ? `Writing is unlocked for ${duration(unlockedFor())}` : '';
    fill(accountButton, account.user ? h('bdi', {}, visible(account.user)) : isUnlocked ? 'Anonymous' : 'Log in', isUnlocked && h('span', {}, ' (unlocked)'));
}

function take(answer) {
    account = answer;
    askedAt = Date.now();
    unlockedUntil = Date.now() + answer.unlocked;
    show();
    document.dispatchEvent(new Event('account'));
}

const read = () => ask('login').then(take, () => {});

// A login ends when nobody has been at the page for an hour, and not while somebody reads.
for (const sign of ['keydown', 'pointerdown']) {
    addEventListener(sign, () => { if (account.user && Date.now() - askedAt > 60000) read(); });
}
setInterval(() => { if (unlockedUntil) show(); }, 5000);
read();

async function byCertificate(event) {
    const box = event.target.closest('dialog');
    try {
        take(await send('login', {certificate: true}));
        box.close();
    } catch (error) {
        box.querySelector('.problem').textContent = error.message;
    }
}

async function logIn() {
    if (account.refusal) return notice('Cannot log in from here', account.refusal);
    const user = h('input', {required: true, autocomplete: 'username', spellcheck: 'false', autofocus: !account.certificate});
    const password = h('input', {type: 'password', autocomplete: 'current-password'});
    await confirm('Log in', [
        account.certificate && h('p', {}, h('button',
            {type: 'button', class: 'do certificate', autofocus: true, onclick: byCertificate},
            `Log in as ${visible(account.certificate)}`)),
        h('p', {class: 'dim'}, `${account.certificate ? 'Or use' : 'Use'} a digest or SASL user.`,
            account.mayUnlockAnonymously && ' You need no login to change nodes whose ACL lets everybody do so.'),
        field('User', user), field('Password', password),
    ], 'Log in', async () => {
        take(await send('login', {user: user.value, password: password.value}));
        if (account.verified || account.administrator || account.nodes > 0) return;
        password.select();
        throw new Error(account.hidden ?? 'No node knows this user with this password. Try again, or cancel to stay logged in as this user.');
    });
    return account.user !== null;
}

const unlock = () => confirm('Unlock writing?',
    h('p', {}, `For 10 minutes this browser can change what the ACLs let ${visible(account.user ?? 'everybody')} change.`),
    'Unlock', async () => take(await send('unlock', {anonymous: !account.user})));

/** Whether a visitor can use a permission on a node without logging in. */
async function isOpen(path, permission) {
    if (!path || !account.mayUnlockAnonymously) return false;
    const {acl} = await ask('node', {path}).catch(() => ({acl: []}));
    return acl.some(({scheme, permissions}) => scheme === 'world' && permissions.includes(permission));
}

/**
 * Has somebody log in and unlock, as far as it is needed; resolves with whether writing is allowed now.
 * There is no login if the ACL of `path` gives everybody `permission`, a letter of cdrwa.
 */
export async function allow(path, permission) {
    if (account.readOnly) return false;
    if (!account.user && !await isOpen(path, permission) && !await logIn()) return false;
    return unlockedFor() > 0 || unlock();
}

function open() {
    if (!account.user && unlockedFor() <= 0) return logIn();
    const known = !account.user ? 'You can change what the ACLs let everybody change.'
        : account.superuser ? 'The superuser bypasses all ACLs.'
        : account.hidden ? account.hidden
        : account.nodes ? `The ACLs of ${count(account.nodes, 'node')} name this user.`
            : account.verified || account.administrator ? 'No ACL names this user yet.'
                : 'No node knows this user with this password.';
    const isUnlocked = unlockedFor() > 0;
    const act = (call) => async () => {
        take(await send(call));
        box.close();
    };
    const box = h('dialog', {onclose: () => box.remove()},
        h('h1', {}, visible(account.user ?? 'Anonymous')), h('p', {class: 'dim'}, known),
        h('div', {class: 'choices'},
            !account.readOnly && h('button', {class: 'quiet', onclick: act(isUnlocked ? 'lock' : 'unlock')},
                isUnlocked ? `Lock writing (${duration(unlockedFor())} left)` : 'Unlock writing for 10 minutes'),
            account.snapshot && h('a', {class: 'quiet', href: account.snapshot, download: ''}, 'Download a snapshot'),
            account.user ? h('button', {class: 'quiet', onclick: act('logout')}, 'Log out')
                : h('button', {class: 'quiet', onclick: () => { box.close(); logIn(); }}, 'Log in'),
            h('button', {class: 'quiet', onclick: () => box.close()}, 'Close')));
    document.body.append(box);
    box.showModal();
}
