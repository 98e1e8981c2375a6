/* The invariants of Sources/Zab/protocol.md. Only the assertions and the assumptions read these variables. */

int ledEpochs;
byte dueFrom[LAST_WRITE + 1];   /* the first epoch that has committed a write; 0 once no voter's disk holds it */
bool isChanged;                 /* NEW_LIST has been committed */

#ifdef NEW_LIST
#define trueVoters (isChanged -> NEW_LIST : OLD_LIST)
#else
#define trueVoters OLD_LIST
#endif

/* One leader: no two candidates ever get enough promises for the same epoch of this ensemble's history.
   A history ends if no voter has a trace of it. */
inline checkOneLeader(l) {
    when(basis[l] == bootstrap && !byClock[l], ledEpochs = 0);
    if
    :: leaderId[l] == NATIVE ->
        when(has(ledEpochs, epoch[l]),
            printf("VIOLATION of one leader: epoch %d has had another\n", epoch[l]); assert(false));
        add(ledEpochs, epoch[l])
    :: else
    fi
}

inline readDisks(members) {
    held = 0;
    for (n : 0 .. MEMBERS - 1) { when(has(members, n), held = held | log[n] | oldFiles[n]) }
}

/* No loss: a serving leader has each acknowledged write that a voter's disk still holds, even in damaged files.

   A write that a leader inherits counts as acknowledged once that leader serves, since clients can read it. A deposed
   leader does not answer for later epochs. The leader of another history answers for the disks of its own voters. */
inline checkNoLoss() {
    for (each : 0 .. MEMBERS - 1) {
        if
        :: stage[each] == BROADCASTING && leaderId[each] == NATIVE ->
            when(committed[each] & changes, isChanged = true);
            for (w : 1 .. LAST_WRITE) {
                when(has(committed[each], w) && (!dueFrom[w] || dueFrom[w] > epoch[each]), dueFrom[w] = epoch[each])
            }
        :: else
        fi
    }
    readDisks(trueVoters);
    for (w : 1 .. LAST_WRITE) { when(!has(held, w), dueFrom[w] = 0) }
    for (each : 0 .. MEMBERS - 1) {
        if
        :: stage[each] == BROADCASTING ->
#ifdef FOREIGN
            if :: leaderId[each] == NATIVE -> readDisks(trueVoters) :: else -> readDisks(oldVoters[each]) fi;
#endif
            for (w : 1 .. LAST_WRITE) {
                if
                :: dueFrom[w] && has(held & ~history[each], w) &&
                    (dueFrom[w] <= epoch[each] || leaderId[each] != NATIVE) ->
                    printf("VIOLATION of no loss: #%d serves without write %d\n", each, w); assert(false)
                :: else
                fi
            }
        :: else
        fi
    }
}

#ifdef SESSIONS
byte ackedIn[LAST_WRITE + 1];   /* like `dueFrom`, but kept when the last copy is gone */
bool wasLossReported;

/* No session outlives a loss: a leader that serves the first write's session has every acknowledged write. It serves
   once all of its log that it began with or owes is committed. */
inline checkSessions() {
    for (each : 0 .. MEMBERS - 1) {
        if
        :: stage[each] == BROADCASTING ->
            for (w : 1 .. LAST_WRITE) {
                when(has(committed[each], w) && !ackedIn[w], ackedIn[w] = epoch[each]);
                if
                :: ackedIn[w] && ackedIn[w] <= epoch[each] && !has(history[each], w) && has(history[each], 1) &&
                    !owesEnding(each) && !(history[each] & endings) ->
                    printf("VIOLATION of rule 10: #%d serves a session without write %d\n", each, w); assert(false)
                :: else
                fi
            }
        :: else
        fi
    }
}

inline checkEnding(l) {
    when(!wasLossReported, printf("VIOLATION of rule 10: #%d ends sessions without a loss\n", l); assert(false))
}
#endif

/* A leader must not satisfy that invariant by making voters delete the write first. */
inline checkKept(m, dropped) {
    for (w : 1 .. LAST_WRITE) {
        if
        :: has(trueVoters, m) && has(dropped, w) && dueFrom[w] ->
            printf("VIOLATION of no loss: #%d deletes write %d\n", m, w); assert(false)
        :: else
        fi
    }
}

/* A member with this ensemble's data never adopts a foreign member list. With so few members that would break neither
   invariant, but it would stop the ensemble. */
inline checkList(m) {
#ifdef FOREIGN_LIST
    when(list[m] && hasData(m) && id[m] == NATIVE,
        printf("VIOLATION of rule 8: #%d has a foreign list\n", m); assert(false));
#endif
    skip
}
