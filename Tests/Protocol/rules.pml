/* The safety rules and the assumptions of Sources/Zab/protocol.md. Each WITHOUT_ switch removes a rule, or weakens it. */

#if HEAVY
#define weight(set) (size(set) + size((set) & HEAVY))
#elif GROUP
#define weight(set) (size((set) & ~GROUP) + (2 * size((set) & GROUP) > size(GROUP)))
#else
#define weight(set) size(set)
#endif
#define isMajority(set, all) (2 * weight((set) & (all)) > weight(all))
#ifdef NEW_LIST
#define isQuorum(l, set) (isMajority(set, oldVoters[l]) && isMajority(set, newVoters[l]))
/* A write from before the proposed list needs only the old voters. */
#define mayCommit(l, w) \
    (isMajority(ackers[w], oldVoters[l]) && (w < proposal(history[l]) || isMajority(ackers[w], newVoters[l])))
#else
#define isQuorum(l, set) isMajority(set, oldVoters[l])
#define mayCommit(l, w) isQuorum(l, ackers[w])
#endif

/* Rule 1: recovering is durable. A member knows of its loss from the marker, or from having no data at all. */
#define isBlank(m) (log[m] == 0 && current[m] == 0)
#define condition(m) (marker[m] || isBlank(m) -> loss[m] : COMPLETE)

/* What a member reports. A damaged member reports neither data nor a history id. */
#define hasData(m) (condition(m) != DAMAGED && (log[m] || hasServed(m)))
#define reportedId(m) (condition(m) == DAMAGED -> 0 : id[m])

/* A member is new if it has no trace of data. Without a durable record, a restart forgets the data that it has seen. */
#define isEmpty(m) (log[m] == 0 && loss[m] != DAMAGED)
#ifdef WITHOUT_SEEN_DATA
#define isNew(m) (isEmpty(m) && !hasServed(m))
#else
#define isNew(m) (isEmpty(m) && !hasServed(m) && !hasSeenData(m))
#endif

/* Rule 8: histories stay apart. An id counts once the log has a transaction. */
#if defined(FOREIGN) && !defined(WITHOUT_RULE_8)
#define countingId(m) (leader[m] == m -> (history[m] -> leaderId[m] : 0) : (log[m] | oldFiles[m] -> id[m] : 0))
#define conflict(a, b) (countingId(a) && countingId(b) && countingId(a) != countingId(b))
#else
#define conflict(a, b) false
#endif

/* A log with transactions never gets another id, even from a leader whose own id does not count yet. */
#if defined(FOREIGN) && !defined(WITHOUT_RULE_8) && !defined(WITHOUT_RULE_8_RELABEL)
#define wouldRelabel(m, l) (countingId(m) && id[m] != (leader[l] == l -> leaderId[l] : (id[l] -> id[l] : drawnId(l))))
#else
#define wouldRelabel(m, l) false
#endif

/* A voter without transactions counts as recovering beside a voter with another id, even if neither id counts yet. */
#if defined(FOREIGN) && !defined(WITHOUT_RULE_8) && !defined(WITHOUT_RULE_8_STORED_ID)
#define areMixed(l, set) ((set) & voters(l) & natives[l] && (set) & voters(l) & aliens[l])
#define recoveringIn(l, set) (recovering[l] | (areMixed(l, set) -> unused[l] & (natives[l] | aliens[l]) : 0))
#else
#define recoveringIn(l, set) recovering[l]
#endif

/* Such a member becomes recovering before it follows a leader with data, so that rules 1 and 3 apply to it. */
#if defined(FOREIGN) && !defined(WITHOUT_RULE_8) && !defined(WITHOUT_RULE_8_MARKER)
#define changesHistory(m, l) (condition(m) == COMPLETE && log[m] == 0 && id[m] && id[m] != leaderId[l] && \
    (history[l] || hasServed(l) || stage[l] == BROADCASTING))
#else
#define changesHistory(m, l) false
#endif

/* A leader takes an id that counts, or else that of the voter with the leader's log and the latest epoch. */
#define idRankOf(m, l) (!reportedId(m) -> 0 : (log[m] -> ANY : (history[l] -> 0 : current[m])))

/* A member without data conflicts with nobody, so it may have its list from another history. Members with data do not
   adopt that list, and an elected leader's list replaces it. */
#if defined(WITHOUT_RULE_8) || defined(WITHOUT_RULE_8_LISTS)
#define trusts(p) true
#elif !defined(FOREIGN) || defined(WITHOUT_RULE_8_RELAY)
#define trusts(p) (!hasData(me) || hasData(p))
#else
#define trusts(p) (hasData(p) || !hasData(me) && (!reportedId(me) || reportedId(p)))
#endif
#define isOverruled(p) (!hasData(me) && leader[p] == p && hasData(p) && list[p] != list[me])
/* No list comes from a server with another id, even if the member's own id does not count yet. */
#if !defined(FOREIGN) || defined(WITHOUT_RULE_8)
#define hasOtherId(p) false
#elif defined(WITHOUT_RULE_8_LIST_ID)
#define hasOtherId(p) (log[me] && log[p] && reportedId(me) && reportedId(p) && id[me] != id[p])
#else
#define hasOtherId(p) (reportedId(me) && reportedId(p) && id[me] != id[p])
#endif
#define mayAdopt(p) (boss == NOBODY && (isOverruled(p) || isNewer(list[p], list[me]) && trusts(p) && !hasOtherId(p)))

/* A leader turns away a learner whose committed list is newer than its own. */
#ifdef WITHOUT_NEWER_LIST
#define hasNewerList(other) false
#else
#define hasNewerList(other) isNewer(list[me], other)
#endif

/* Empty members that found an ensemble with a foreign list are not this ensemble. */
#ifdef FOREIGN_LIST
#define drawnId(l) (list[l] -> ALIEN : NATIVE)
#else
#define drawnId(l) NATIVE
#endif

/* Rule 2: an epoch needs a basis. A quorum of either list may have acknowledged writes on its own, and so may one of
   an earlier leader's list while files are being edited. */
#define hasCompleteQuorum(l, set) isQuorum(l, (set) & ~recoveringIn(l, set))
#ifdef WITHOUT_RULE_2_ABSENT
#define unknown(l, set) recoveringIn(l, set)
#else
#define unknown(l, set) (~(set) | recoveringIn(l, set))
#endif
#if defined(NEW_LIST) && !defined(WITHOUT_RULE_2_EITHER_LIST)
#define mayMissOwn(l, set) (isMajority(unknown(l, set), oldVoters[l]) || isMajority(unknown(l, set), newVoters[l]))
#else
#define mayMissOwn(l, set) isQuorum(l, unknown(l, set))
#endif
#if defined(EDITED_LIST) && !defined(WITHOUT_RULE_2_LEADER_LIST)
#define mayMissUnder(l, set, reporters, all) \
    ((set) & voters(l) & reporters[l] && isMajority(unknown(l, set) | ~voters(l), all))
#define mayMissWrites(l, set) (mayMissOwn(l, set) || !hasCompleteQuorum(l, set) && \
    (mayMissUnder(l, set, underOld, OLD_LIST) || mayMissUnder(l, set, underEdited, EDITED_LIST)))
#else
#define mayMissWrites(l, set) mayMissOwn(l, set)
#endif
/* Each list of a joint quorum is the leader's own, and a committed reconfiguration ends the record. */
#define reportsOther(m, l, all) (leaderList[m] == all && all != oldVoters[l] && all != newVoters[l])
#define storeList(m, write) list[m] = write; changed(proposed[m] = false); edited(when(write, leaderList[m] = 0))
#ifdef WITHOUT_RULE_2
#define hasQuorum(l, set) isQuorum(l, set)
#else
#define hasQuorum(l, set) (isQuorum(l, set) && !mayMissWrites(l, set))
#endif
#define hasEveryVoter(l, set) ((voters(l) & ~(set)) == 0)
#define hasFounders(l, set) (isQuorum(l, set) && ((set) & voters(l) & ~newcomers[l]) == 0)
#define basisOf(l, set) (hasQuorum(l, set) -> quorum : \
    (hasFounders(l, set) -> bootstrap : (hasEveryVoter(l, set) && !damageBlocks(l) -> bestSurvivor : 0)))

/* Rule 7: damage blocks a lossy election. */
#if defined(WITHOUT_RULE_7)
#define damageBlocks(l) false
#elif defined(WITHOUT_RULE_7_MINORITY)
#define damageBlocks(l) isQuorum(l, damaged[l])
#else
#define damageBlocks(l) (damaged[l] & voters(l))
#endif

/* The clock gives an epoch above all earlier ones. If every voter is new, a new history begins without it. */
#define areAllNew(l) ((voters(l) & ~newcomers[l]) == 0)
#define needsClock(l) (!hasQuorum(l, came[l]) && !areAllNew(l))

/* Learners may come back without their disks after the epoch was chosen. Only an epoch from the clock suits a weaker
   basis than the one that it was chosen for. */
#ifdef WITHOUT_RULE_2_CLOCK
#define hasBasis(l, set) basisOf(l, set)
#else
#define hasBasis(l, set) (basis[l] == bootstrap && byClock[l] -> basisOf(l, set) : \
    hasQuorum(l, set) || hasEveryVoter(l, set) && basisOf(l, set) == basis[l])
#endif

/* Rule 3: recovery needs a confirmed leader. */
#ifdef WITHOUT_RULE_3
#define isConfirmed(l, m) (stage[l] == BROADCASTING)
#else
#define isConfirmed(l, m) (confirmers[m] == EVERYONE)
#endif
#ifdef WITHOUT_RULE_3_OTHERS
#define confirms(l, m) isQuorum(l, confirmers[m] | 1 << m)
#else
#define confirms(l, m) isQuorum(l, confirmers[m])
#endif
#define invitesAll(l) (stage[l] == INVITING && needsRecovering[l])
#define mayInvite(l, m) (stage[l] >= INVITING && (condition(m) == COMPLETE || invitesAll(l) || isConfirmed(l, m)))

/* Rule 4: promises count together, so inviting a learner pings those that were invited before. */
#if defined(WITHOUT_RULE_4)
#define pingsFor(m) false
#elif defined(WITHOUT_RULE_4_COMPLETE)
#define pingsFor(m) (condition(m) != COMPLETE)
#else
#define pingsFor(m) true
#endif

/* Rule 5: a promise is fresh, and a member follows no leader of an earlier epoch. */
#ifdef WITHOUT_RULE_5
#define isFresh(m, l) true
#else
#define isFresh(m, l) (accepted[m] < epoch[l])
#endif
#ifdef WITHOUT_RULE_5_ORDER
#define mayFollow(m, l) true
#else
#define mayFollow(m, l) (accepted[m] <= epoch[l])
#endif

/* Rule 6: the leader has the best log. The first epoch gives no rank without data, and an equal log is never ahead. */
#define rank(m) (hasData(m) || current[m] > 1 -> max(current[m], epochOf[last(log[m])]) * 256 + zxid(last(log[m])) : 0)
#if defined(WITHOUT_RULE_6)
#define outranks(m, l) false
#elif defined(WITHOUT_RULE_6_ZXID)
#define outranks(m, l) (log[m] != log[l] && rank(m) / 256 > rank(l) / 256)
#else
#define outranks(m, l) (log[m] != log[l] && rank(m) > rank(l))
#endif
/* The exception: a voter that is only proposed may be ahead, if the leader has all of its log, if it lacks the
   proposal, or if no quorum can have that. Only a promise shows that a voter lacks it, since a voter that has not
   promised can still get it from the old leader. */
#ifdef WITHOUT_RULE_6_INCLUDED
#define isIncluded(m, l) (condition(m) == COMPLETE)
#else
#define isIncluded(m, l) (condition(m) == COMPLETE && (log[m] & ~log[l]) == 0)
#endif
#ifdef NEW_LIST
#define lacksProposal(m, l) (condition(m) == COMPLETE && isNewer(proposal(history[l]), last(log[m])))
#define counted(l) (promised[l] & ~(isQuorum(l, ~behind[l]) -> (ahead[l] & ~behind[l]) : 0))
#else
#define counted(l) promised[l]
#endif

/* A member stores a list before the write or the snapshot that has it. A snapshot of a serving leader shows its list
itself, and a new leader announces a proposed one. */
#ifdef NEW_LIST
#define mayHold(m, set) (!((set) & changes) || knowsChange(m))
#else
#define mayHold(m, set) true
#endif
#if defined(WITHOUT_SNAPSHOT_LIST)
#define mayInstall(m, l) (mayHold(m, committed[l]) || stage[l] == BROADCASTING)
#elif defined(WITHOUT_ANNOUNCED_LIST)
#define mayInstall(m, l) (mayHold(m, committed[l]) || stage[l] == SYNCHRONIZING)
#else
#define mayInstall(m, l) mayHold(m, committed[l])
#endif

/* Rule 10: a loss ends all sessions. A leader owes that until its log has an ending from the last marked epoch or a
   later one. It also takes the mark of a learner that has entered an epoch which it has missed. */
#if !defined(SESSIONS) || defined(WITHOUT_RULE_10)
#define owesEnding(l) false
#elif defined(WITHOUT_RULE_10_SUCCESSOR)
#define owesEnding(l) (leaderLoss[l] == epoch[l] && epochOf[last(history[l] & endings)] < leaderLoss[l])
#else
#define owesEnding(l) (epochOf[last(history[l] & endings)] < leaderLoss[l])
#endif
#ifdef WITHOUT_RULE_10_MISSED
#define hasMissedMark(l, m) false
#else
#define hasMissedMark(l, m) (lossEpoch[m] > current[l])
#endif

/* Lineages: a learner that would store a shorter lineage than its own gets a snapshot. So does a recovering one. */
#ifdef WITHOUT_LINEAGE_SNAPSHOT
#define needsSnapshot(m, l) (condition(m) != COMPLETE)
#else
#define needsSnapshot(m, l) (condition(m) != COMPLETE || leaderLacksStart[l] && !lacksStart[m])
#endif

/* The assumptions. The search leaves out a run only where a candidate would end gathering or inviting against one
   of those below.
   "Damage leaves a trace" is in the faults: none of them rolls a disk back, and damage spares the history id unless
   WITHOUT_ASSUMPTION_ID is set. There are no Apache members. */
#define forAll(set, test) ((!has(set, 0) || test(0)) && (!has(set, 1) || test(1 % MEMBERS)) && \
    (!has(set, 2) || test(2 % MEMBERS)) && (!has(set, 3) || test(3 % MEMBERS)) && (!has(set, 4) || test(4 % MEMBERS)))

/* Bootstrap: the absent voters have no data, and none of them is serving. Once a disk has been lost, and a promise with
   it, none of them has got to a later epoch either. Nothing is assumed for a candidate that has seen data. */
#define isLater(m) (stage[me] == INVITING && max(epoch[m], accepted[m]) > epoch[me])
#define isUnused(m) (isEmpty(m) && stage[m] != BROADCASTING && !(losses && isLater(m)))
#ifdef WITHOUT_ASSUMPTION_FOUNDING
#define foundsOverData(l, set) false
#else
#define foundsOverData(l, set) \
    (basisOf(l, set) == bootstrap && !hasSeenData(l) && !forAll(voters(l) & ~(set), isUnused))
#endif

/* A member list survives: it does not happen that a quorum of an outdated list lose their disks, and its other voters
   have all missed the change. If they are all new, that goes for a proposed change as well. */
#ifdef NEW_LIST
#define missedChange(m) (list[m] == 0 && ((log[m] | history[m]) & changes) == 0)
#else
#define missedChange(m) true
#endif
#if defined(NEW_LIST) && !defined(WITHOUT_ASSUMPTION_LIST)
#define isOutdated(l) (!activeList[l] && voters(l) == fileVoters(l) && \
    (isChanged || areAllNew(l) && !forAll(EVERYONE, missedChange)))
#define revivesOldList(l) (isOutdated(l) && isQuorum(l, recovering[l]) && (informed[l] & voters(l)) == 0)
#else
#define revivesOldList(l) false
#endif

/* Edited lists: a candidate that needs recovering voters has not missed an epoch under the other list. */
#if defined(EDITED_LIST) && !defined(WITHOUT_ASSUMPTION_EDIT)
#define missedOtherList(l, set) (!hasCompleteQuorum(l, set) && !activeList[l] && lastChosen[!isEdited[l]] > current[l])
#else
#define missedOtherList(l, set) false
#endif

#define assumptionsHold(l, set) (!foundsOverData(l, set) && !revivesOldList(l) && !missedOtherList(l, set))
