/* The protocol of Sources/Zab/protocol.md, for the Spin model checker. Scripts/model runs it.

   This file has the steps of a member. state.pml has the bounds and the variables, rules.pml the safety rules and the
   assumptions, invariants.pml the assertions, and symmetry.pml a reduction of the search.

   There is no election: any voter that is not damaged may become a candidate at any time, and any member may connect to
   any candidate. There is no time either: a member may give up at any step.

   Messages need no queues, for three reasons:
   - A learner's message reaches the leader's records at once. The leader acts on its records in a later step, and keeps
     them after the learner has crashed or lost its disk. That is a delayed message, or a broken link noticed late.
   - A learner that is still connected answers a ping at once. A later answer would only let the leader do less.
   - A leader that stops takes its links with it. Whatever a learner could still read from such a link, it could have
     read just before the leader stopped. */

#include "state.pml"
#include "rules.pml"
#include "invariants.pml"
#include "symmetry.pml"

/* Gathering */

/* FOLLOWERINFO. It replaces the record and the acknowledgements of the learner's earlier link. */
inline introduce(m, l) {
    leader[m] = l; phase[m] = INTRODUCED;
    remove(promised[l], m); remove(entered[l], m);
    for (w : 1 .. LAST_WRITE) { when(has(history[l] & ~committed[l], w), remove(ackers[w], m)) }
    if
    :: stage[l] <= INVITING ->
        add(came[l], m);
        put(recovering[l], m, condition(m) != COMPLETE); put(damaged[l], m, condition(m) == DAMAGED);
        put(newcomers[l], m, isNew(m)); put(informed[l], m, !missedChange(m));
        edited(put(underOld[l], m, reportsOther(m, l, OLD_LIST)));
        edited(put(underEdited[l], m, reportsOther(m, l, EDITED_LIST)));
#ifdef FOREIGN
        put(natives[l], m, reportedId(m) == NATIVE); put(aliens[l], m, reportedId(m) == ALIEN);
        put(unused[l], m, log[m] == 0);
        when(stage[l] == GATHERING && has(voters(l), m) && idRankOf(m, l) > idRank[l],
            leaderId[l] = id[m]; idRank[l] = idRankOf(m, l))
#endif
    :: else
    fi;
#ifdef WITHOUT_RULE_6_PROMISED
    when(stage[l] == GATHERING && lacksProposal(m, l), add(behind[l], m));
#endif
    sessions(when(stage[l] == GATHERING && hasMissedMark(l, m), leaderLoss[l] = ANY));
    when(stage[l] == GATHERING && accepted[m] >= epoch[l], epoch[l] = accepted[m] + 1)
}

/* A member that is looking becomes a candidate when its first learner connects. A leader is also its own learner. */
inline connect(l) {
    if
    :: leader[l] == NOBODY ->
        stage[l] = GATHERING; history[l] = log[l]; committed[l] = log[l]; activeList[l] = list[l];
        leaderId[l] = (id[l] -> id[l] : drawnId(l));
        sessions(leaderLoss[l] = lossEpoch[l]); lineage(leaderLacksStart[l] = lacksStart[l]);
        readLists(l); introduce(l, l)
    :: else
    fi;
    when(me != l, introduce(me, l));
    printf("#%d connects to #%d\n", me, l)
}

#define mayStand(l) (has(CANDIDATES, l) && condition(l) != DAMAGED && mayRise(accepted[l]) && has(knownVoters(l), l))
#define mayConnect(l) (leader[me] == NOBODY && !conflict(me, l) && !wouldRelabel(me, l) && \
    (leader[l] == NOBODY -> mayStand(l) && mayRise(accepted[me]) && !hasNewerList(list[l]) && \
                            (me != l || knownVoters(l) == 1 << l) \
                          : leader[l] == l && !hasNewerList(activeList[l]) && \
                            (stage[l] == GATHERING -> mayRise(accepted[me]) : mayFollow(me, l))))

inline endGathering() {
    basis[me] = basisOf(me, came[me]);
    needsRecovering[me] = !hasCompleteQuorum(me, came[me]); byClock[me] = needsClock(me);
#ifndef WITHOUT_CLOCK
    when(byClock[me], epoch[me] = newestEpoch + JUMP + 1);
#endif
    edited(when(!activeList[me], lastChosen[isEdited[me]] = max(lastChosen[isEdited[me]], epoch[me])));
#ifdef SESSIONS
    when(basis[me] == bestSurvivor, wasLossReported = true);
    when(basis[me] == bestSurvivor || leaderLoss[me] == ANY, leaderLoss[me] = (history[me] -> epoch[me] : 0));
#endif
    newestEpoch = max(newestEpoch, epoch[me]);
    stage[me] = INVITING; phase[me] = INVITED;
#ifdef FOREIGN
    idRank[me] = 0;
#endif
    printf("#%d chooses epoch %d on the basis %e\n", me, epoch[me], basis[me])
}

/* Inviting */

/* LEADERINFO, and the ping of rule 4, which the learners that have gone do not answer. */
inline invite() {
    phase[me] = INVITED; confirmers[me] = 0;
    for (n : 0 .. MEMBERS - 1) { when(pingsFor(me) && leader[n] != boss, remove(promised[boss], n)) }
    printf("#%d invites #%d\n", boss, me)
}

/* The learner stores acceptedEpoch, and sends ACKEPOCH. */
inline promise() {
    if
    :: stage[boss] == INVITING && isFresh(me, boss) ->
        if
        :: !outranks(me, boss) -> add(promised[boss], me)
#ifdef NEW_LIST
        :: outranks(me, boss) && !has(oldVoters[boss], me) ->
            add(promised[boss], me); when(!isIncluded(me, boss), add(ahead[boss], me))
#endif
        :: else
        fi
    :: else
    fi;
#ifdef NEW_LIST
    when(has(promised[boss], me) && lacksProposal(me, boss), add(behind[boss], me));
#endif
    accepted[me] = epoch[boss]; phase[me] = PROMISED;
    printf("#%d accepts epoch %d; its promise counts: %d\n", me, accepted[me], has(promised[boss], me))
}

inline endInviting() {
    printf("#%d leads epoch %d\n", me, epoch[me]);
    checkOneLeader(me);
    stage[me] = SYNCHRONIZING; phase[me] = COPYING;
    basis[me] = 0; byClock[me] = false; needsRecovering[me] = false; promised[me] = 0; behind[me] = 0
}

/* Synchronizing and broadcasting */

/* DIFF and TRUNC keep the common prefix. SNAP leaves only committed writes, which may be fewer than the learner had.
   If they are more, appending them has the same result, unless one of them changes the members. */
inline replaceLog(rest) {
    printf("#%d replaces its log %d with %d\n", me, log[me], rest);
    checkKept(me, log[me] & ~history[boss]);
    note(served[me] = rest == 0 && (served[me] || log[me]));
#ifdef NEW_LIST
    /* With reconfiguration on, a learner takes its leader's list. */
    edited(isEdited[me] = isEdited[boss]);
#endif
    lineage(when(needsSnapshot(me, boss), hasSnapshot[me] = true); lacksStart[me] = leaderLacksStart[boss]);
    log[me] = rest; phase[me] = COPYING
}

inline acknowledge() {
    for (w : 1 .. LAST_WRITE) { when(has(log[me] & ~committed[boss], w), add(ackers[w], me)) }
}

inline append() {
    w = first(history[boss] & ~log[me]); add(log[me], w); note(served[me] = false; seen[me] = false);
    printf("#%d logs write %d\n", me, w);
    when(phase[me] == ENTERED, acknowledge())
}

/* The learner stores currentEpoch, and acknowledges NEWLEADER. Its marker may outlast both. */
inline enter() {
    current[me] = epoch[boss]; phase[me] = ENTERED; sessions(lossEpoch[me] = leaderLoss[boss]);
    changed(when(!(history[boss] & changes), proposed[me] = false));
    edited(leaderList[me] = (activeList[boss] -> 0 : oldVoters[boss]));
    when(stage[boss] == SYNCHRONIZING, add(entered[boss], me));
    acknowledge();
    printf("#%d enters epoch %d\n", me, current[me])
}

/* Damaged files are kept until now. */
inline removeMarker() {
    printf("#%d removes its marker\n", me);
    checkKept(me, oldFiles[me] & ~history[boss]);
    marker[me] = false; loss[me] = COMPLETE; oldFiles[me] = 0; note(seen[me] = false)
}

inline propose() {
    writes++; epochOf[writes] = epoch[me]; add(history[me], writes);
    printf("#%d proposes write %d\n", me, writes)
}

#define mayPropose (stage[me] == BROADCASTING && writes < LAST_NATIVE_WRITE && leaderId[me] == NATIVE)
#ifdef SESSIONS
#define mayServe (mayPropose && epoch[me] == 1 && writes == 1)
#else
#define mayServe mayPropose
#endif

/* After each step, every leader counts the answers that it has, and forgets the records that it no longer needs. */
inline tally(l) {
    if
    :: stage[l] == SYNCHRONIZING && has(entered[l], l) && isQuorum(l, entered[l]) ->
        stage[l] = BROADCASTING; entered[l] = 0;
        printf("#%d serves epoch %d with the log %d\n", l, epoch[l], history[l])
    :: else
    fi;
    followers = 0;
    for (n : 0 .. MEMBERS - 1) {
        when(leader[n] == l && phase[n] == ENTERED, add(followers, n));
        when(stage[l] > GATHERING && (stage[l] > INVITING || leader[n] != l && !has(promised[l], n)),
            remove(came[l], n))
    }
    recovering[l] = recovering[l] & came[l]; damaged[l] = damaged[l] & came[l]; newcomers[l] = newcomers[l] & came[l];
    informed[l] = informed[l] & came[l]; ahead[l] = ahead[l] & promised[l];
    edited(underOld[l] = underOld[l] & came[l]; underEdited[l] = underEdited[l] & came[l]);
#ifdef FOREIGN
    natives[l] = natives[l] & came[l]; aliens[l] = aliens[l] & came[l]; unused[l] = unused[l] & came[l];
#endif
#ifndef WITHOUT_RULE_6_PROMISED
    behind[l] = behind[l] & promised[l];
#endif
    if
    :: stage[l] == BROADCASTING ->
        do
        :: w = first(history[l] & ~committed[l]);
            if
            :: w && mayCommit(l, w) ->
                add(committed[l], w); ackers[w] = 0;
                printf("#%d acknowledges write %d\n", l, w)
            :: else -> break
            fi
        od;
        /* The answers to the pings of rule 3. */
        for (n : 0 .. MEMBERS - 1) {
            if
            :: leader[n] == l && phase[n] == INTRODUCED && condition(n) != COMPLETE ->
                confirmers[n] = confirmers[n] | followers;
                when(confirms(l, n), confirmers[n] = EVERYONE)
            :: else
            fi
        }
    :: else
    fi
}

/* Faults */

/* A crash, a broken link or a timeout. The files stay, and so do the leader's records of this member. */
inline stop() {
    for (n : 0 .. MEMBERS - 1) {
        when(n == me || leader[n] == me, leader[n] = NOBODY; phase[n] = 0; confirmers[n] = 0)
    }
    for (w : 1 .. LAST_WRITE) { when(has(history[me] & ~committed[me], w), ackers[w] = 0) }
    stage[me] = 0; epoch[me] = 0; basis[me] = 0; byClock[me] = false; history[me] = 0; committed[me] = 0;
    leaderId[me] = 0; activeList[me] = 0; oldVoters[me] = 0; newVoters[me] = 0; needsRecovering[me] = false;
    came[me] = 0; recovering[me] = 0; damaged[me] = 0; newcomers[me] = 0; informed[me] = 0;
    edited(underOld[me] = 0; underEdited[me] = 0);
#ifdef FOREIGN
    natives[me] = 0; aliens[me] = 0; unused[me] = 0; idRank[me] = 0;
#endif
    sessions(leaderLoss[me] = 0); lineage(leaderLacksStart[me] = false);
    promised[me] = 0; ahead[me] = 0; behind[me] = 0; entered[me] = 0
}

inline countLoss() { losses = (LOSSES == ANY -> 1 : losses + 1) }

inline loseDisk() {
    countLoss(); loss[me] = EMPTY; marker[me] = false; note(served[me] = false; seen[me] = false);
    log[me] = 0; oldFiles[me] = 0; current[me] = 0; accepted[me] = 0; id[me] = 0;
    list[me] = 0; changed(proposed[me] = false); edited(leaderList[me] = 0); sessions(lossEpoch[me] = 0);
    lineage(lacksStart[me] = false; hasSnapshot[me] = false)
}

/* The member sets its files aside, and loses its position. Its member list survives. */
inline findDamage() {
    countLoss(); loss[me] = DAMAGED; note(served[me] = false; seen[me] = false);
    oldFiles[me] = oldFiles[me] | log[me]; log[me] = 0; current[me] = 0; sessions(lossEpoch[me] = 0);
#ifdef WITHOUT_ASSUMPTION_ID
    id[me] = 0
#endif
}

/* A member stops before its disk fails, and the two are separate steps. */
#define mayLose (losses < LOSSES && has(VICTIMS, me))

/* A learner that is catching up runs alone until it has to wait for its leader, has finished or has failed. No other
   member's step depends on when those steps happen, so this only spares the search their interleavings.
   INTERLEAVE turns that off, as a check. */
#ifdef INTERLEAVE
#define isBusy(m) false
#else
#define isBusy(m) (phase[m] && leader[m] != m && (phase[m] == INTRODUCED && mayInvite(leader[m], m) || \
    phase[m] == INVITED || phase[m] == PROMISED && stage[leader[m]] > INVITING || phase[m] == COPYING))
#endif

/* Rule 1. Every file operation below is a step of its own, so a crash can fall between any two. */
#ifdef WITHOUT_RULE_1
#define needsMarker false
#else
#define needsMarker (!marker[me] && condition(me) != COMPLETE)
#endif
#ifdef WITHOUT_RULE_1_ENTRY
#define hasRecovered (phase[me] >= COPYING)
#else
#define hasRecovered (phase[me] == ENTERED)
#endif
#define mayStore (phase[me] == PROMISED && stage[boss] >= SYNCHRONIZING || phase[me] == COPYING && boss == me)
#ifdef NEW_LIST
#define hasLeadersList (mayHold(me, log[me]) || !knowsChange(boss))
#define mayTakeList (mayStore || phase[me] >= COPYING)
#else
#define mayTakeList (phase[me] >= COPYING)
#define hasLeadersList true
#endif
#ifdef FOREIGN
#define hasId (id[me] == leaderId[boss])
#else
#define hasId true
#endif

proctype member(byte me) provided (busy == NOBODY || busy == _pid - 1) {
end:
    do
    :: atomic {
        if
        /* As a learner */
        :: pickPeer(mayConnect); d_step { connect(peer) }
        :: d_step { phase[me] == INTRODUCED && mayInvite(boss, me) -> invite() }
        :: d_step { phase[me] == INVITED && needsMarker ->
            marker[me] = true; when(loss[me] == COMPLETE, loss[me] = EMPTY); printf("#%d writes its marker\n", me) }
        :: d_step { phase[me] == INVITED && !needsMarker && !changesHistory(me, boss) && mayFollow(me, boss) ->
            promise() }
#ifdef FOREIGN
        :: d_step { phase[me] == INVITED && changesHistory(me, boss) ->
            marker[me] = true; loss[me] = EMPTY; note(seen[me] = true); stop();
            printf("#%d writes its marker, and disconnects\n", me) }
        :: d_step { mayStore && !hasId ->
            id[me] = leaderId[boss]; printf("#%d stores the history id %d\n", me, id[me]) }
#endif
        :: d_step { mayStore && boss != me && hasId -> replaceLog(log[me] & history[boss]) }
        :: d_step { mayStore && boss != me && hasId && mayInstall(me, boss) &&
            (log[me] & history[boss] & ~committed[boss] || committed[boss] & changes & ~log[me]) ->
            replaceLog(committed[boss]) }
        :: d_step { phase[me] >= COPYING && log[me] != history[boss] && mayHold(me, 1 << first(history[boss] & ~log[me])) ->
            append() }
        :: d_step { phase[me] == COPYING && log[me] == history[boss] && hasId && hasLeadersList -> enter() }
        :: d_step { hasRecovered && loss[me] != COMPLETE -> removeMarker() }

        /* As a leader */
        :: d_step { stage[me] == GATHERING && basisOf(me, came[me]) && assumptionsHold(me, came[me]) &&
            (mayRise(newestEpoch) || !needsClock(me)) -> endGathering() }
        :: d_step { stage[me] == INVITING && has(promised[me], me) && hasBasis(me, counted(me)) &&
            assumptionsHold(me, promised[me]) -> endInviting() }
        :: d_step { mayServe -> propose() }
#ifdef SESSIONS
        :: d_step { mayPropose && owesEnding(me) ->
            checkEnding(me); propose(); add(endings, writes); printf("#%d ends all sessions with it\n", me) }
#endif

        /* Notes. The commit point is not fsynced, so a crash may lose it. */
#ifdef NOTES
        :: d_step { boss == NOBODY && condition(me) == EMPTY && isEmpty(me) && !seen[me] && !forAll(EVERYONE, isNew) ->
            seen[me] = true; marker[me] = true; printf("#%d records that it has seen a server with data\n", me) }
        :: d_step { phase[me] == ENTERED && stage[boss] == BROADCASTING && loss[me] == COMPLETE && !hasData(me) ->
            served[me] = true; printf("#%d notes that it has served\n", me) }
        :: d_step { boss == NOBODY && served[me] ->
            served[me] = false; printf("#%d loses the note that it has served\n", me) }
#endif

        /* Member lists */
#ifdef NEW_LIST
        :: d_step { mayPropose && activeList[me] == 0 && !proposal(history[me]) ->
            propose(); add(changes, writes); proposed[me] = true; readLists(me);
            printf("#%d changes the member list with it\n", me) }
        :: d_step { mayTakeList && boss != me && history[boss] & changes && !knowsChange(me) ->
            proposed[me] = true; printf("#%d stores the proposed list\n", me) }
        :: d_step { stage[me] == BROADCASTING && knowsChange(me) && isNewer(proposal(committed[me]), activeList[me]) ->
            activeList[me] = proposal(committed[me]); readLists(me); printf("#%d activates the new list\n", me);
            when(!has(NEW_LIST, me), storeList(me, activeList[me]); stop()) }
#endif
#if defined(NEW_LIST) || defined(FOREIGN_LIST)
        :: d_step { mayTakeList && isNewer(activeList[boss], list[me]) ->
            storeList(me, activeList[boss]); printf("#%d stores its leader's list\n", me) }
        :: pickPeer(mayAdopt);
            d_step { storeList(me, list[peer]); printf("#%d adopts the list of #%d\n", me, peer); checkList(me) }
#endif

#ifdef EDITED_LIST
        :: d_step { boss == NOBODY && has(CANDIDATES & EDITED_LIST, me) && !isEdited[me] && missedChange(me) ->
            isEdited[me] = true; printf("#%d gets the new list in its zoo.cfg\n", me) }
#endif

        /* Faults */
        :: d_step { leader[me] != NOBODY && !has(STEADY, me) -> stop(); printf("#%d crashes or is cut off\n", me) }
        :: d_step { mayLose && leader[me] == NOBODY -> loseDisk(); printf("#%d loses its disk\n", me) }
#ifdef DAMAGE
        :: d_step { mayLose && leader[me] == NOBODY && !isBlank(me) -> findDamage(); printf("#%d finds damage\n", me) }
        :: d_step { mayLose && leader[me] == NOBODY && !isBlank(me) ->
            findDamage(); accepted[me] = 0; printf("#%d finds damage, also in acceptedEpoch\n", me) }
#endif
#ifdef LINEAGE
        /* Damage leaves a trace: the member that loses its lineage does not lose a log file too. */
        :: d_step { mayLose && leader[me] == NOBODY && condition(me) == COMPLETE && !lacksStart[me] ->
            countLoss(); lacksStart[me] = true; hasSnapshot[me] = true; marker[me] = true; loss[me] = EMPTY;
            printf("#%d loses its lineage\n", me) }
        :: d_step { mayLose && leader[me] == NOBODY && has(log[me], 1) && !hasSnapshot[me] ->
            printf("#%d loses its older log file\n", me);
            if :: lacksStart[me] -> countLoss(); remove(log[me], 1) :: else -> findDamage() fi }
#endif
#ifdef FOREIGN
        :: d_step { mayLose && leader[me] == NOBODY && !epochOf[FOREIGN_WRITE] && has(FOREIGN_HOSTS, me) ->
            loseDisk(); loss[me] = COMPLETE; id[me] = ALIEN;
#ifndef FOREIGN_EMPTY
            add(log[me], FOREIGN_WRITE);
#endif
            epochOf[FOREIGN_WRITE] = FOREIGN; current[me] = FOREIGN; accepted[me] = FOREIGN;
            newestEpoch = max(newestEpoch, FOREIGN);
#ifdef FOREIGN_LIST
            list[me] = FOREIGN_WRITE;
#endif
            printf("#%d gets the disk of another ensemble\n", me) }
#endif
        fi;
        d_step {
            busy = (isBusy(me) -> me : NOBODY);
            for (each : 0 .. MEMBERS - 1) { when(leader[each] == each, tally(each)) }
            checkNoLoss(); sessions(checkSessions());
#ifdef SYMMETRY
            sortMembers();
#endif
            clearScratch()
        }
    }
    od
}

/* With FOUNDING all disks are empty. Otherwise member 0 serves epoch 1, and every member follows it. */
init {
    atomic {
        d_step {
#ifndef FOUNDING
            for (n : 0 .. MEMBERS - 1) {
                loss[n] = COMPLETE; log[n] = FIRST_LOG; accepted[n] = 1; current[n] = 1;
                leader[n] = 0; phase[n] = ENTERED; note(served[n] = !FIRST_LOG);
                edited(leaderList[n] = OLD_LIST; isEdited[n] = !has(OLD_LIST, n));
#ifdef FOREIGN
                id[n] = NATIVE
#endif
            }
            when(FIRST_LOG, writes = 1; epochOf[1] = 1; dueFrom[1] = 1);
            stage[0] = BROADCASTING; epoch[0] = 1; history[0] = FIRST_LOG; committed[0] = FIRST_LOG;
            leaderId[0] = NATIVE; readLists(0); newestEpoch = 1; add(ledEpochs, 1);
#endif
            clearScratch()
        }
        do
        :: peer < MEMBERS -> run member(peer); peer++
        :: else -> peer = 0; break
        od
    }
}
