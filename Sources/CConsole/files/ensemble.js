import {ask} from '/console/api.js';
import {chart} from '/console/chart.js';
import {fill, h} from '/console/dom.js';
import {bytes, count, duration, visible} from '/console/format.js';

const chartSeconds = 120;
const states = {'in-sync': 'in sync', 'log-not-writable': 'log not writable', looking: 'not in the quorum',
    'other-leader': 'under another leader', down: 'down', unknown: 'unknown'};

let rates = [];
let before = null;

/** Takes in the server's state, whichever page is open. */
export function measure(state) {
    const at = Date.now();
    const seconds = (state.uptime - before?.uptime) / 1000;
    if (seconds > 0.5 && seconds < 3 && state.requests >= before.requests) {
        rates.push({at, value: (state.requests - before.requests) / seconds});
    }
    rates = rates.filter((rate) => rate.at > at - 1000 * chartSeconds);
    before = state;
}

const servers = (members) => `${members.length > 1 ? 'servers' : 'server'} ${members.map(({id}) => id).join(', ')}`;

/** One sentence on how things are, and how urgent that is. */
function headline(state, {members, quorum, mayFail}) {
    if (!state.logWritable) return [`This server cannot write its log: ${state.logError}.`, 'bad'];
    if (members.length === 0) {
        return state.serves ? ['Standalone server, serving clients.', ''] : ['Not serving clients.', 'bad'];
    }
    const strays = members.filter((member) => member.state === 'other-leader');
    if (strays.length) return [`More than one leader: clients of ${servers(strays)} see another tree.`, 'bad'];
    const voters = members.filter((member) => !member.observer);
    const inSync = `${voters.filter((member) => member.state === 'in-sync').length} of ${voters.length} voters in sync`;
    if (quorum === 'lost') return [`Lost quorum: ${inSync}.`, 'bad'];
    const own = members.find((member) => member.own);
    if (own?.state !== 'in-sync') return [`This server is not in the quorum; ${inSync}.`, 'bad'];
    const unknown = voters.filter((member) => member.state === 'unknown');
    if (unknown.length) return [`${inSync}; the state of ${servers(unknown)} is unknown.`, 'warn'];
    const tone = members.every((member) => member.state === 'in-sync') ? '' : 'warn';
    if (mayFail === null) return [`${inSync}.`, tone];
    return [`${inSync}; ${mayFail ? `${mayFail} may fail` : 'one more failure loses quorum'}.`, tone];
}

function memberRow(member) {
    const role = member.leads ? 'leader' : member.observer ? 'observer'
        : member.mode === 'follower' ? 'follower' : 'voter';
    const tone = {'in-sync': 'good', unknown: 'unknown'}[member.state] ?? 'bad';
    return h('tr', {},
        h('td', {}, member.id, member.own && h('span', {class: 'dim'}, ' this server')),
        h('td', {class: member.leads && 'mark'}, role),
        h('td', {title: member.problem}, h('span', {class: `status ${tone}`}, states[member.state]),
            member.lag > 0 && !member.observer && h('span', {class: 'dim'}, ` lag ${member.lag.toLocaleString('en')}`)),
        h('td', {}, visible(member.address)),
        h('td', {}, member.zxid ?? '–'),
        h('td', {class: 'number'}, member.connections?.toLocaleString('en') ?? '–'));
}

function diagnosis({findings, silent, skipped, examined, unexamined}) {
    const finding = (severity, problem, advice) => h('div', {class: `finding ${severity}`},
        h('strong', {}, severity), h('div', {}, visible(problem), h('div', {class: 'dim'}, advice)));
    const summary = examined.length ? `${count(silent, 'check')} found nothing on ${new Intl.ListFormat('en').format(examined)}.`
        : 'No server could be examined.';
    const rest = skipped.length > 4 ? ` Skipped ${skipped.length} checks.`
        : skipped.length ? ` Skipped: ${skipped.join(', ')}.` : '';
    return [h('h2', {}, 'Doctor'),
        ...findings.map(({severity, problem, advice}) => finding(severity, problem, advice)),
        ...unexamined.map((problem) => finding('unknown', problem)),
        h('p', {class: 'dim summary'}, summary, rest,
            unexamined.length > 0 && ' Members answer only the four letter words in their 4lw.commands.whitelist.',
            (rest || unexamined.length > 0) && ' Run aviary doctor for the rest.')];
}

export function ensemble(page) {
    const title = h('h1', {}, 'Loading …');
    const lead = h('p', {class: 'lead'});
    const [list, found, server] = [h('div', {class: 'members'}), h('div'), h('div')];
    page.append(h('div', {class: 'column'}, title, lead, list, found, server));
    let view = null;
    let isReading = false;
    let age = 0;

    function drawHeadline() {
        if (view && before) [title.textContent, title.className] = headline(before, view);
    }

    /** Nothing stays on the page that may no longer be true. */
    function clear(reason) {
        view = null;
        [title.textContent, title.className] = [reason, 'bad'];
        for (const part of [list, found, server]) fill(part);
    }

    async function read() {
        if (isReading) return;
        isReading = true;
        try {
            const [members, findings] = await Promise.all([ask('ensemble'), ask('findings')]);
            view = members;
            drawHeadline();
            fill(list, view.members.length > 0 && [h('h2', {}, 'Members'), h('div', {class: 'scroll'}, h('table', {},
                h('thead', {}, h('tr', {}, ['Server', 'Role', 'State', 'Election address', 'Last zxid'].map(
                    (name) => h('th', {}, name)), h('th', {class: 'number'}, 'Connections'))),
                h('tbody', {}, view.members.map(memberRow))))]);
            fill(found, diagnosis(findings));
        } catch (error) {
            clear(error.message);
        } finally {
            isReading = false;
        }
    }

    read();
    return {
        state(state) {
            if (age++ % 2 === 1) read();
            drawHeadline();
            lead.textContent = `${state.name ? `Ensemble ${visible(state.name)}, seen from ` : 'Seen from '}`
                + `${visible(state.host)}: Aviary ${state.version}, up ${duration(state.uptime)}, zxid ${state.zxid}`;
            const rate = rates.length ? Math.round(rates.at(-1).value).toLocaleString('en') : '–';
            const facts = [
                ['Requests per second', rate], ['Connections', state.connections.toLocaleString('en')],
                ['Nodes', state.znodeCount.toLocaleString('en')], ['Data', bytes(state.bytes)],
                ['Watches', state.watches.toLocaleString('en')],
                ['fsync p99', state.syncs ? `${state.syncMilliseconds} ms` : '–'],
            ];
            fill(server, h('h2', {}, 'This server'),
                h('dl', {class: 'figures'}, facts.map(([name, value]) =>
                    h('div', {}, h('dt', {}, name), h('dd', {}, value)))),
                h('h2', {}, 'Requests per second'), chart(rates, chartSeconds, `Now ${rate} requests per second`));
        },
        lost() { clear('This server does not answer.'); },
        key(key) {
            if (key === '.') read();
            return key === '.';
        },
    };
}
