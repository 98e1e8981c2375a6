/* Members that play the same part in a configuration are interchangeable. With SYMMETRY they are sorted after each
   step, so that the search visits most states once instead of once per permutation. Any order would be sound. Members
   then change their numbers in the course of a trace, which Scripts/model undoes. */

#if MEMBERS == 1
#undef SYMMETRY
#endif

#ifdef SYMMETRY
#ifdef BREADTH_FIRST
int key[MEMBERS], spare;   /* a breadth-first search cannot hide variables */
byte pass, a, b;
#else
hidden int key[MEMBERS], spare;
hidden byte pass, a, b;
#endif

#define exchange(array) spare = array[a]; array[a] = array[b]; array[b] = spare
#define exchangeIn(set) set = set ^ (has(set, a) ^ has(set, b)) * (3 << a)
#define rename(member) member = (member == a -> b : (member == b -> a : member))

#define isAlikeIn(set) (has(set, a) == has(set, b))
#if defined(NEW_LIST)
#define OTHER_LIST NEW_LIST
#elif defined(FOREIGN_LIST)
#define OTHER_LIST FOREIGN_LIST
#else
#define OTHER_LIST OLD_LIST
#endif
#ifdef EDITED_LIST
#define isEditedAlike isAlikeIn(EDITED_LIST)
#else
#define isEditedAlike true
#endif
#define areAlike (isEditedAlike && isAlikeIn(CANDIDATES) && isAlikeIn(VICTIMS) && isAlikeIn(STEADY) && \
    isAlikeIn(OLD_LIST) && isAlikeIn(OTHER_LIST) && isAlikeIn(HEAVY) && isAlikeIn(GROUP))

inline exchangeMembers() {
    exchange(key); exchange(log); exchange(accepted); exchange(current); exchange(id); exchange(list); exchange(marker);
    exchange(loss); exchange(oldFiles); exchange(leader); exchange(phase); exchange(confirmers); exchange(stage);
    exchange(epoch); exchange(leaderId); exchange(basis); exchange(history); exchange(committed);
    exchange(activeList); exchange(oldVoters); exchange(newVoters); exchange(came); exchange(recovering);
    exchange(damaged); exchange(newcomers); exchange(promised); exchange(ahead); exchange(behind);
    exchange(entered); exchange(byClock); exchange(informed); exchange(needsRecovering);
    edited(exchange(isEdited); exchange(leaderList); exchange(underOld); exchange(underEdited));
    changed(exchange(proposed)); note(exchange(served); exchange(seen)); sessions(exchange(lossEpoch); exchange(leaderLoss));
    lineage(exchange(lacksStart); exchange(leaderLacksStart); exchange(hasSnapshot));
#ifdef FOREIGN
    exchange(natives); exchange(aliens); exchange(unused); exchange(idRank);
    for (n : 0 .. MEMBERS - 1) { exchangeIn(natives[n]); exchangeIn(aliens[n]); exchangeIn(unused[n]) }
#endif
    for (n : 0 .. MEMBERS - 1) {
        rename(leader[n]); exchangeIn(confirmers[n]); exchangeIn(came[n]); exchangeIn(recovering[n]);
        exchangeIn(damaged[n]); exchangeIn(newcomers[n]); exchangeIn(promised[n]); exchangeIn(ahead[n]);
        exchangeIn(behind[n]); exchangeIn(entered[n]); exchangeIn(informed[n]);
        edited(exchangeIn(underOld[n]); exchangeIn(underEdited[n]))
    }
    for (w : 1 .. LAST_WRITE) { exchangeIn(ackers[w]) }
    rename(busy);
    printf("exchange #%d #%d\n", a, b)
}

inline sortMembers() {
    /* The key is a hash of everything about a member that does not depend on the members' numbers. */
    for (a : 0 .. MEMBERS - 1) {
        spare = 0;
        for (n : 0 .. MEMBERS - 1) {
            spare = spare + (stage[n] + 5 * epoch[n]) *
                (has(came[n], a) + 3 * has(promised[n] | entered[n], a) + 7 * has(recovering[n], a) +
                17 * (leader[a] == n))
        }
        key[a] = (((((stage[a] * 8 + epoch[a]) * 8 + accepted[a]) * 8 + current[a]) * 32 + log[a]) * 6 + phase[a]);
        key[a] = key[a] * 1021 + spare + 101 * loss[a] + 53 * marker[a] + 211 * oldFiles[a] +
            29 * (list[a] + (fileVoters(a) != OLD_LIST)) + 7 * hasServed(a) + 3 * hasSeenData(a) + 13 * size(came[a]) + (busy == a)
    }
    for (pass : 2 .. MEMBERS) {
        for (a : 0 .. MEMBERS - pass) { b = a + 1; when(key[a] < key[b] && areAlike, exchangeMembers()) }
    }
    for (a : 0 .. MEMBERS - 1) { key[a] = 0 }
    spare = 0
}
#endif
