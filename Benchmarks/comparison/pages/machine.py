"""What was measured, and where."""
from .. import steal
from .tables import MISSING, NOT_MEASURED, release, table
from .titles import title


def part(documents):
    if not documents:
        return NOT_MEASURED
    machines = {}
    for document in documents:
        machines.setdefault(describe(document), []).append(title(document['unit']))
    versions = 'The [tables](benchmarks/tables.md#runs) list the versions that were measured.'
    if len(machines) == 1:
        return f'The machine: {next(iter(machines))} {versions}'
    return f'{versions} The machines:\n\n' + '\n'.join(f'- {"; ".join(names)}: {text}' for text, names in machines.items())


def releases(document):
    return [release(document, server) for server in sorted(document['versions'], key='aviary'.__ne__)]


def runs(documents):
    """Units can be measured singly, so each has its own versions and date."""
    rows = [[title(d['unit']), ' and '.join(releases(d)), d.get('date', MISSING),
             MISSING if d.get('steal') is None else f'{100 * d["steal"]:.1f} %'] for d in documents]
    return table(['section', 'versions', 'date', 'CPU steal'], rows)


def warning(document):
    return steal.note(document['steal']) if (document.get('steal') or 0) > steal.NOISY_SHARE else ''


def provenance(document):
    """The caption for a terminal. Older results have no date."""
    date = f', {document["date"]}' if 'date' in document else ''
    return f'{" and ".join(releases(document))}{date}. {steal.note(document.get("steal"))}'.strip()


def describe(document):
    m = document['machine']
    cores = 'core' if m['cores'] == 1 else 'cores'
    return (f'Java {m["java"]}; {m["cores"]} {cores} of {m["processor"]}, {m["memory_gib"]} GiB, '
            f'Linux {m["kernel"]}, {m["file_system"]}. The load ran on the same {cores}.')
