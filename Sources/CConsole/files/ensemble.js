import {ask} from '/console/api.js';
import {chart, fill, h} from '/console/dom.js';
import {bytes, count, duration} from '/console/format.js';

const rates = [];
let before = null;

/** One sentence on how things are. */
function sentence(state, members) {
    if (!state.serves) return 'No quorum: this server has no leader and is not serving clients.';
    if (!state.logWritable) return 'The disk refuses writes: reads continue, and writes wait.';
    if (members.length < 2) return 'A standalone server, and all is well.';
    const voters = members.filter((member) => !member.observer);
    const known = voters.filter((member) => member.inStep !== undefined);
    if (known.length < voters.length) {
        const leader = members.find((member) => member.leads);
        return `One of ${members.length} members. The leader, server ${leader?.id ?? '?'}, has the others' status.`;
    }
    const good = known.filter((member) => member.inStep).length;
    const spare = good - (Math.floor(voters.length / 2) + 1);
    const rest = spare > 0 ? `${spare} may fail` : 'one more failure loses quorum';
    return `${good} of ${voters.length} voters in sync; ${rest}.`;
}

function measure(state) {
    const now = performance.now();
    if (before && state.requests >= before.requests) {
        const seconds = (now - before.at) / 1000;
        if (seconds > 0.2) rates.push((state.requests - before.requests) / seconds);
        if (rates.length > 120) rates.shift();
    }
    before = {at: now, requests: state.requests};
}

export function ensemble(page) {
    const title = h('h1', {}, 'Reading …');
    const lead = h('p', {class: 'lead'});
    const figures = h('dl', {class: 'figures'});
    const traffic = h('div');
    const list = h('div');
    const found = h('div');
    page.append(h('div', {class: 'column'}, title, lead, figures, found, traffic, list));
    let members = null;
    let age = 0;

    async function read() {
        try {
            members = (await ask('ensemble')).members;
            drawMembers();
        } catch (error) {
            title.textContent = error.message;
        }
    }

    function drawMembers() {
        if (members.length === 0) return list.replaceChildren();
        list.replaceChildren(h('h2', {}, 'Members'), h('div', {class: 'scroll'}, h('table', {},
            h('thead', {}, h('tr', {}, ['Server', 'Address', 'Role', 'Last zxid', 'Lag'].map(
                (name) => h('th', {}, name)))),
            h('tbody', {}, members.map((member) => h('tr', {},
                h('td', {}, member.id, member.own && h('span', {class: 'dim'}, ' this one')),
                h('td', {}, member.address),
                h('td', {class: member.leads && 'mark'},
                    member.leads ? 'leader' : member.observer ? 'observer' : 'follower'),
                h('td', {}, member.zxid ?? h('span', {class: 'dim'}, 'ask the leader')),
                h('td', {}, member.inStep === false ? 'not connected'
                    : member.lag === undefined ? '' : member.lag === 0 ? 'in sync'
                        : count(member.lag, 'transaction'))))))));
    }

    async function examine() {
        try {
            const {findings, silent, notMade} = await ask('findings');
            const rest = notMade ? `; aviary doctor runs ${notMade} more` : '';
            fill(found, h('h2', {}, 'What the doctor says'),
                findings.map(({urgency, problem, advice}) => h('div', {class: `finding ${urgency}`},
                    h('strong', {}, urgency), h('div', {}, problem, h('div', {class: 'dim'}, advice)))),
                h('p', {class: 'dim'}, `${count(silent, 'check')} of this server found nothing${rest}.`));
        } catch (error) {
            fill(found, h('p', {class: 'dim'}, error.message));
        }
    }

    read();
    examine();
    return {
        state(state) {
            measure(state);
            if (age % 10 === 9) examine();
            if (age++ % 2 === 0) read();
            if (members) title.textContent = sentence(state, members);
            lead.textContent = `Aviary ${state.version}, running for ${duration(state.uptime)}, at `
                + `transaction ${state.zxid}`;
            const facts = [
                ['Requests per second', Math.round(rates.at(-1) ?? 0).toLocaleString('en')],
                ['Connections', state.connections.toLocaleString('en')],
                ['Nodes', state.nodes.toLocaleString('en')], ['Data', bytes(state.bytes)],
                ['Watches', state.watches.toLocaleString('en')],
                ['fsync p99', state.syncs ? `${state.syncMilliseconds} ms` : '–'],
            ];
            figures.replaceChildren(...facts.map(([name, value]) =>
                h('div', {}, h('dt', {}, name), h('dd', {}, value))));
            if (rates.length > 1) traffic.replaceChildren(h('h2', {}, 'Requests per second, last two minutes'),
                chart(rates, `Now ${Math.round(rates.at(-1) ?? 0)} requests per second`));
        },
        key(key) {
            if (key === '.') {
                read();
                examine();
            }
            return key === '.';
        },
    };
}
