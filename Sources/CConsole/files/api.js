/** What the server answers; fails with its reason, as a sentence. */
export function ask(call, parameters = {}) {
    const query = new URLSearchParams(parameters).toString();
    return answer(`/api/${call}${query && `?${query}`}`);
}

/** Has the server change something; fails with its reason, as a sentence. */
export function send(call, values = {}) {
    return answer(`/api/${call}`, {method: 'POST', headers: {'Content-Type': 'application/json'},
        body: JSON.stringify(values)});
}

/** Sends a file for the server to look at. */
export function sendFile(call, file) {
    return answer(`/api/${call}`, {method: 'POST', headers: {'Content-Type': 'application/octet-stream'}, body: file});
}

/** A subtree in the format of the shell's export. */
export async function exported(path) {
    return (await request(`/api/export?${new URLSearchParams({path})}`)).text();
}

const answer = async (address, options) => (await request(address, options)).json();

async function request(address, options) {
    let response;
    try {
        response = await fetch(address, options);
    } catch {
        throw new Error('The server does not answer.');
    }
    if (response.ok) return response;
    const {error, advice} = await response.json();
    throw new Error(advice ? `${error} ${advice}` : error);
}

/** A server that is frozen or cut off closes no connection. */
const silenceMilliseconds = 6000;

/**
 * Calls `heard.state` each second, `heard.changes` as nodes change, `heard.missed` after changes that this page was
 * not sent, and `heard.lost` without a server. Returns a function that reconnects, for a new login.
 */
export function listen(heard) {
    let source = null;
    let isFirst = true;
    let watchdog = 0;
    const open = () => {
        source = new EventSource('/api/events');
        source.addEventListener('state', (event) => {
            clearTimeout(watchdog);
            watchdog = setTimeout(heard.lost, silenceMilliseconds);
            heard.state(JSON.parse(event.data));
        });
        source.addEventListener('change', (event) => heard.changes(JSON.parse(event.data)));
        source.addEventListener('missed', () => heard.missed());
        source.addEventListener('open', () => {
            if (!isFirst) heard.missed();
            isFirst = false;
        });
        source.addEventListener('error', () => heard.lost());
    };
    // Browsers allow few connections to one server, and nobody looks at a hidden page.
    const renew = () => {
        source?.close();
        clearTimeout(watchdog);
        if (!document.hidden) open();
    };
    document.addEventListener('visibilitychange', renew);
    open();
    return renew;
}
