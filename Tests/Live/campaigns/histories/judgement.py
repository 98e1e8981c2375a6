"""What Scripts/campaign histories checks once each member serves or has logged why it doesn't."""
import re

import harness
from campaigns.histories.choices import LOSS
from campaigns.histories.run import checksums
from harness import ensembles

# An epoch that begins while a voter isn't heard, or after a majority has lost its disks, comes from the clock.
FIRST_LARGE_EPOCH = 10_000
# An election that fails and is repeated after `initLimit` takes less. Only a member that never votes takes more.
LONGEST_ELECTION_SECONDS = 10.0
REMEDY = 'aviary data set-aside'
WARNINGS = re.compile('acknowledged writes after it are lost|(?:founding|bootstrapping) an ensemble without having heard')
LONGEST_ADVICE_SECONDS = 5.0
MOST_SHOWN = 5


def judge(run):
    """Adds a complaint to the run for each violation."""
    ensemble = run.ensemble
    out = [ensemble[identity] for identity in sorted(run.out)]
    for member in out:
        judge_reason(run, member)
    if len(ensemble.members) - len(out) <= len(ensemble.members) // 2:
        run.complain(f'no majority serves: {run.states()}')
        return
    if max(run.leader_after) > LONGEST_ELECTION_SECONDS:
        run.complain(f'a leader came {max(run.leader_after):.1f} s after one was possible')
    run.write_some()
    run.writer.stop()
    for member in out:
        member.kill()
        judge_files(run, member)
    ensemble.wait_until_in_step()
    for line in ensemble.digest_faults()[:MOST_SHOWN]:
        run.complain(line)
    judge_losses(run, out)


def judge_reason(run, member):
    name = f'member {member.identity}'
    answer = member.try_words('srvr')
    if answer != ensembles.NOT_SERVING + '\n':
        run.complain(f'{name} stays out, and answers srvr with {answer!r}')
    if not run.reason(member):
        run.complain(f'{name} stays out, and its log does not have its zxid and that of the leader')
    try:
        # It is logged when the others answer that they have a leader.
        harness.wait_until(lambda: any(REMEDY in line for line in run.log_lines(member)), LONGEST_ADVICE_SECONDS)
    except harness.TooLong:
        run.complain(f'{name} stays out, and its log does not name `{REMEDY}`')


def judge_files(run, member):
    before, after = run.files[member], checksums(member)
    changed = sorted(name for name in before if after.get(name) != before[name])
    if changed:
        run.complain(f'member {member.identity} stays out, and changed or deleted {", ".join(changed)}')


def judge_losses(run, out):
    """Acknowledged data that the ensemble doesn't serve has to be on the disk of a member that stays out."""
    serving = run.ensemble.running
    lost = set().union(*(run.writer.missing(member) for member in serving))
    has_base = all(run.base.is_complete_at(member) for member in serving)
    epoch = serving[0].zxid() >> 32
    run.note(f'epoch {epoch}; {len(lost)} acknowledged writes are not served; the base '
             f'{"is" if has_base else "is not"}')
    if not has_base and epoch < FIRST_LARGE_EPOCH:
        run.complain(f'a history without the existing data began with epoch {epoch}')
    if run.choices.kind == LOSS and len(run.choices.empty) > len(run.ensemble.members) // 2:
        judge_lost_majority(run, epoch)
    if (lost or not has_base or out) and not run.may_have_founded:
        run.complain('data is not served, though no majority could found an ensemble without it')
    if not lost and has_base:
        for member in out:
            run.complain(f'member {member.identity} stays out, though all its data is served')
        return
    for member in out:
        kept, keeps_base = kept_by(run, member)
        lost, has_base = lost - kept, has_base or keeps_base
    if lost:
        run.complain(f'{len(lost)} acknowledged writes are neither served nor on the disk of a member that stays '
                     f'out: {", ".join(sorted(lost, key=int)[:MOST_SHOWN])}')
    if not has_base:
        run.complain('the existing data is neither served nor on the disk of a member that stays out')


def judge_lost_majority(run, epoch):
    if epoch < FIRST_LARGE_EPOCH:
        run.complain(f'a majority had lost its disks, and the ensemble went on with epoch {epoch}')
    if not any(WARNINGS.search(member.log_text()) for member in run.ensemble.members):
        run.complain('a majority had lost its disks, and no log says that writes may be lost')


def kept_by(run, member):
    """The acknowledged writes that a member has on its disk, and whether the base is there. A standalone server
    on its directory shows it."""
    standalone = harness.Server(directory=member.directory)
    try:
        standalone.start()
        return (run.writer.acknowledged.keys() - run.writer.missing(standalone),
                run.base.is_complete_at(standalone))
    except harness.StartRefused as error:
        run.complain(f'a standalone server does not start on the data of member {member.identity}: {error}')
        return set(), False
    finally:
        standalone.stop()
