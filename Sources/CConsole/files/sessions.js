import {ask, send} from '/console/api.js';
import {confirm} from '/console/dialog.js';
import {h, nodeLink, table} from '/console/dom.js';
import {ago, binaryBytes, count, visible} from '/console/format.js';
import {account, allow} from '/console/login.js';

async function close(row) {
    if (!await allow()) return;
    const nodes = row.ephemerals ? ` ${count(row.ephemerals, 'ephemeral node')} of it will be deleted.` : '';
    await confirm(`Close session ${row.session}?`,
        h('p', {}, `Its client at ${row.address} will get a session expired error.${nodes}`),
        'Close the session', () => send('close', {session: row.session}));
}

function tenantColumn(title, field, format = (value) => value.toLocaleString('en')) {
    const text = (row) => {
        const use = row[field] === null ? '–' : format(row[field]);
        return row.limits[field] === null ? use : `${use} of ${format(row.limits[field])}`;
    };
    return {title, number: true, value: (row) => row[field] ?? -1, text};
}

const tenantColumns = [
    {title: 'Tenant', value: (row) => row.name},
    tenantColumn('Requests/s', 'requestsPerSecond'), tenantColumn('Bytes/s', 'bytesPerSecond', binaryBytes),
    tenantColumn('Connections here', 'connections'), tenantColumn('Watches here', 'watches'),
    tenantColumn('Ephemeral nodes', 'ephemerals'),
    tenantColumn('Nodes', 'nodes'), tenantColumn('Data', 'dataBytes', binaryBytes),
    ...[['Delayed', 'delayed'], ['Refused', 'refused']].map(([title, field]) =>
        ({title, number: true, value: (row) => row[field], text: (row) => row[field].toLocaleString('en')})),
];

/** Adds each tenant's rates since the previous answer. They are null for a tenant that is new, or was reset. */
function withRates(rows, previous, seconds) {
    return rows.map((row) => {
        const before = previous.get(row.name);
        const rate = (field) =>
            before && row[field] >= before[field] ? Math.round((row[field] - before[field]) / seconds) : null;
        return {...row, requestsPerSecond: rate('requests'), bytesPerSecond: rate('bytes')};
    });
}

function tenantTable(place) {
    let order = {column: 1, down: true};
    let rows = [];
    let readAt = 0;

    function sort(column) {
        order = {column, down: order.column === column && !order.down};
        draw();
    }

    function draw() {
        if (rows.length === 0) return place.replaceChildren();
        place.replaceChildren(h('h2', {}, 'Tenants'),
            h('p', {class: 'lead'}, 'Use and limits on this server alone: a tenant may be busy on other members, which '
                + 'aviary tenant list shows. Nodes and data need a quota, and only the leader counts the ephemeral nodes of an identity.'),
            table(tenantColumns, rows, order, sort));
    }

    return function update(tenants) {
        const now = performance.now();
        rows = withRates(tenants, new Map(rows.map((row) => [row.name, row])), Math.max(now - readAt, 1) / 1000);
        readAt = now;
        draw();
    };
}

export function sessions(page) {
    const title = h('h1', {}, 'Loading …');
    const list = h('div');
    const tenants = h('div');
    const drawTenants = tenantTable(tenants);
    const input = h('input', {type: 'search', placeholder: 'Filter', 'aria-label': 'Filter', oninput: draw});
    page.append(h('div', {class: 'column'}, title,
        h('p', {class: 'lead'}, 'Clients that are connected to this server.'), list, tenants));
    let all = [];
    let order = {column: 5, down: true};
    let age = 0;

    const columns = [
        {title: 'Session', value: (row) => row.session, text: (row) => [row.session,
            account.administrator && !account.readOnly && h('button', {class: 'quiet',
                onclick: () => close(row).then(read), 'aria-label': `Close session ${row.session}`}, 'Close')]},
        {title: 'Address', value: (row) => row.address,
            text: (row) => [row.address, row.encrypted ? h('span', {class: 'mark'}, ' TLS') : null]},
        {title: 'Identities', value: (row) => row.identities.join(' '),
            text: (row) => row.identities.filter((name) => !name.startsWith('ip:')).map(visible).join(', ')
                || h('span', {class: 'dim'}, account.administrator ? 'anonymous' : 'hidden')},
        {title: 'Connected', value: (row) => -row.since, text: (row) => ago(row.since)},
        {title: 'Session timeout', value: (row) => row.timeout, text: (row) => count(row.timeout / 1000, 'second')},
        {title: 'Requests', number: true, value: (row) => row.requests,
            text: (row) => row.requests.toLocaleString('en')},
        {title: 'Mean latency', number: true, value: (row) => row.latency, text: (row) => `${row.latency.toFixed(1)} ms`},
        {title: 'Ephemeral nodes', value: (row) => row.ephemerals, text: (row) => row.ephemerals === 0 ? ''
            : h('details', {}, h('summary', {}, count(row.ephemerals, 'node')), row.paths.map((path) =>
                h('div', {}, nodeLink(path))))},
    ];

    function sort(column) {
        order = {column, down: order.column === column ? !order.down : false};
        draw();
    }

    function draw() {
        title.textContent = count(all.length, 'session');
        if (all.length === 0) {
            return list.replaceChildren(h('p', {class: 'empty'},
                'Nobody is connected to this server. In an ensemble, the clients of other members are listed there.'));
        }
        const wanted = input.value.toLowerCase();
        const rows = all.filter((row) => JSON.stringify(row).toLowerCase().includes(wanted)).slice(0, 1000);
        const isTyping = document.activeElement === input;
        list.replaceChildren(h('div', {class: 'tabs'}, input), table(columns, rows, order, sort));
        if (isTyping) input.focus();
    }

    async function read() {
        try {
            const answer = await ask('sessions');
            all = answer.sessions;
            drawTenants(answer.tenants);
            // Not under a hand that has opened something.
            if (!list.querySelector('details[open], td button:focus')) draw();
        } catch (error) {
            title.textContent = error.message;
        }
    }

    read();
    return {
        state() { if (++age % 2 === 0) read(); },
        key(key) {
            if (key === '/') input.focus();
            if (key === '.') read();
            return '/.'.includes(key);
        },
    };
}
