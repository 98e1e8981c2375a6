/** Control characters and marks of direction as escapes: a name must not look like another one. */
export function visible(text) {
    return text.replace(/[\u0000-\u001f\u007f-\u009f\u200b-\u200f\u2028-\u202f\u2060-\u206f\ufeff]/g,
        (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

export function count(number, one, many = `${one}s`) {
    return `${number.toLocaleString('en')} ${number === 1 ? one : many}`;
}

export function bytes(number) {
    if (number < 1000) return `${number} B`;
    const units = ['kB', 'MB', 'GB', 'TB'];
    let value = number;
    let unit = -1;
    while (value >= 1000 && unit < units.length - 1) {
        value /= 1000;
        unit += 1;
    }
    return `${value.toFixed(value < 10 ? 1 : 0)} ${units[unit]}`;
}

/** A tenant's limit, in the units of `aviary tenant add`: 100M there is 100 MiB here. */
export function binaryBytes(number) {
    const power = Math.min(4, Math.floor(Math.log2(Math.max(number, 1)) / 10));
    return `${Number((number / 1024 ** power).toFixed(1))} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

export function duration(milliseconds) {
    const steps = [[86400000, 'day'], [3600000, 'hour'], [60000, 'minute'], [1000, 'second']];
    for (const [length, name] of steps) {
        if (milliseconds >= length) return count(Math.floor(milliseconds / length), name);
    }
    return 'less than a second';
}

export function ago(time) {
    if (!time) return 'at the beginning';
    return `${duration(Math.max(0, Date.now() - time))} ago`;
}

export function moment(time) {
    return time ? new Date(time).toISOString().replace('T', ' ').replace('Z', ' UTC') : '–';
}

export function decode(base64) {
    return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/** Text as the server takes it. */
export function encode(text) {
    return btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''));
}

/** The bytes as text; null if they are none. */
export function text(data) {
    try {
        const found = new TextDecoder('utf-8', {fatal: true}).decode(data);
        return /[\u0000-\u0008\u000e-\u001f]/.test(found) ? null : found;
    } catch {
        return null;
    }
}

export function hexadecimal(data) {
    const lines = [];
    for (let start = 0; start < data.length; start += 16) {
        const part = [...data.subarray(start, start + 16)];
        const digits = part.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
        const letters = part.map((byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·'));
        lines.push(`${start.toString(16).padStart(6, '0')}  ${digits.padEnd(47)}  ${letters.join('')}`);
    }
    return lines.join('\n');
}

const maximumIndentation = 40;

/** Valid JSON with one value on each line. Only white space changes: parsing would round numbers and merge keys. */
function indented(json) {
    let depth = 0;
    const newLine = () => `\n${'  '.repeat(Math.min(depth, maximumIndentation))}`;
    return json.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
        if (token[0] === '"') return token;
        const mark = token.replace(/\s/g, '');
        switch (mark) {
        case '{': case '[': depth += 1; return mark + newLine();
        case '}': case ']': depth -= 1; return newLine() + mark;
        case ',': return mark + newLine();
        case ':': return ': ';
        default: return mark;
        }
    });
}

/** The ways to show some bytes, the most telling first. */
export function forms(data) {
    const found = [];
    const plain = text(data);
    if (plain !== null) {
        try {
            const value = JSON.parse(plain);
            if (typeof value === 'object' && value) found.push(['JSON', indented(plain)]);
        } catch {
            // It is other text.
        }
        found.push(['Text', plain]);
    }
    found.push(['Bytes', hexadecimal(data)]);
    return found;
}
