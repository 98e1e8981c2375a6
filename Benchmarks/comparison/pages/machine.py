"""What was measured, and where."""
from .. import steal
from .tables import NOT_MEASURED, release


def part(documents):
    if not documents:
        return NOT_MEASURED
    machines = {}
    for document in documents:
        machines.setdefault(describe(document), []).append(document['unit'])
    if len(machines) == 1:
        return next(iter(machines))
    return '\n'.join(f'- {", ".join(units)}: {text}' for text, units in machines.items())


def provenance(document):
    """Units can be measured singly, so each states its own versions. Older results have no date."""
    releases = ' and '.join(release(document, server) for server in sorted(document['versions'], key='aviary'.__ne__))
    date = f', {document["date"]}' if 'date' in document else ''
    return f'{releases}{date}. {steal.note(document.get("steal"))}'.strip()


def describe(document):
    m = document['machine']
    cores = 'core' if m['cores'] == 1 else 'cores'
    return (f'Java {m["java"]}; {m["cores"]} {cores} of {m["processor"]}, {m["memory_gib"]} GiB, '
            f'Linux {m["kernel"]}, {m["file_system"]}. The load ran on the same {cores}.')
