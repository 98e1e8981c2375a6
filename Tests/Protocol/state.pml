/* The bounds and the variables of the model. A set of members or of writes is a bit mask. */

/* Bounds, each of which can be set with -D. Crashes and broken links are not bounded.

   MEMBERS       the number of servers, at most 5
   EPOCHS        the number of epochs in a row, with the first; at most 4
   WRITES        the number of proposals after the start
   LOSSES        the number of disks that are emptied, damaged or swapped; any number by default
   CANDIDATES    the members that may become candidates; all by default
   VICTIMS       the members whose disks may fail; all by default
   STEADY        the members that never crash or give up; none by default
   OLD_LIST      the voters in every zoo.cfg; all members by default

   Features, which are off by default.

   DAMAGE        a disk may be damaged as well as emptied
   FOUNDING      all disks are empty at the start
   UNUSED        the ensemble serves at the start, but has no transaction yet
   NOTES         a member without transactions notes that it has served, or that it has seen a server with data
   NEW_LIST      the voters after a reconfiguration, which counts as one of the writes
   EDITED_LIST   the voters that an operator writes into the members' files, one at a time; may go with NEW_LIST
   HEAVY         the members with a weight of 2
   GROUP         the members that form one group; each other member is a group of its own
   FOREIGN       one disk may be swapped for that of another ensemble, which has reached this epoch
   FOREIGN_EMPTY that disk has no transaction
   FOREIGN_LIST  the voters in the member list on that disk
   FOREIGN_HOSTS the members that may get that disk; the voters of its list by default
   SESSIONS      the first write opens a session, and a later one may end all sessions; clients write only in epoch 1
   LINEAGE       a member may lose its lineage, or the older log file that has the first write */
#ifndef FOREIGN_HOSTS
#define FOREIGN_HOSTS votersOf(0, FOREIGN_WRITE)
#endif
#ifndef MEMBERS
#define MEMBERS 3
#endif
#ifndef EPOCHS
#define EPOCHS 3
#endif
#ifndef WRITES
#define WRITES 1
#endif
#define ANY 255
#ifndef LOSSES
#define LOSSES ANY
#endif
#define EVERYONE ((1 << MEMBERS) - 1)
#ifndef CANDIDATES
#define CANDIDATES EVERYONE
#endif
#ifndef VICTIMS
#define VICTIMS EVERYONE
#endif
#ifndef STEADY
#define STEADY 0
#endif
#ifndef HEAVY
#define HEAVY 0
#endif
#ifndef GROUP
#define GROUP 0
#endif
#ifndef OLD_LIST
#define OLD_LIST EVERYONE
#endif

/* Writes are numbered from 1 in the order of their proposal, and a log is a set of them. */
#if defined(FOUNDING) || defined(UNUSED)
#define FIRST_LOG 0
#define LAST_NATIVE_WRITE WRITES
#else
#define FIRST_LOG 2
#define LAST_NATIVE_WRITE (WRITES + 1)
#endif
#ifdef FOREIGN
#define FOREIGN_WRITE (LAST_NATIVE_WRITE + 1)
#define LAST_WRITE FOREIGN_WRITE
#else
#define LAST_WRITE LAST_NATIVE_WRITE
#endif
#if MEMBERS > 5 || EPOCHS > 4 || LAST_WRITE > 4
#error "the bounds do not fit the bit masks"
#endif

/* An epoch from the clock is so far above all earlier ones that counting up from those does not reach it. */
#define JUMP 5
#define mayRise(number) ((number) % JUMP < EPOCHS)

#define NOBODY 255

/* A member's condition */
#define COMPLETE 0
#define EMPTY 1
#define DAMAGED 2

/* History ids; 0 is a missing one */
#define NATIVE 1
#define ALIEN 2

/* A leader's stage */
#define GATHERING 1
#define INVITING 2
#define SYNCHRONIZING 3
#define BROADCASTING 4

/* A learner's phase */
#define INTRODUCED 1
#define INVITED 2
#define PROMISED 3
#define COPYING 4
#define ENTERED 5

mtype = { quorum, bootstrap, bestSurvivor };

/* A member's disk */
byte log[MEMBERS], accepted[MEMBERS], current[MEMBERS], id[MEMBERS];
byte list[MEMBERS];           /* the write that made its committed member list; 0 for zoo.cfg */
bool marker[MEMBERS];         /* the file `recovering` or `repairing` */
byte loss[MEMBERS] = EMPTY;   /* what it has yet to recover from */
byte oldFiles[MEMBERS];       /* the writes in its damaged files */

#ifdef NEW_LIST
bool proposed[MEMBERS];       /* it has stored NEW_LIST as its proposed list */
#define knowsChange(m) (proposed[m] || list[m])
#define changed(assignment) assignment
#else
#define changed(assignment) skip
#endif

#ifdef EDITED_LIST
bool isEdited[MEMBERS];       /* whether its list 0 is EDITED_LIST */
byte leaderList[MEMBERS];     /* the voters of its last leader; 0 after a reconfiguration */
/* As a leader: who came with that `leaderList`, unless it is one of the leader's own lists */
byte underOld[MEMBERS], underEdited[MEMBERS];
#define fileVoters(m) (isEdited[m] -> EDITED_LIST : OLD_LIST)
byte lastChosen[2];           /* the last epoch that was chosen under each list; only an assumption reads this */
#define edited(assignment) assignment
#else
#define fileVoters(m) OLD_LIST
#define edited(assignment) skip
#endif

#ifdef NOTES
bool served[MEMBERS];         /* the commit point, which matters only beside an empty log */
bool seen[MEMBERS];           /* the line in `recovering` that says that it has seen a server with data */
#define hasServed(m) served[m]
#define hasSeenData(m) seen[m]
#define note(assignment) assignment
#else
#define hasServed(m) false
#define hasSeenData(m) false
#define note(assignment) skip
#endif

#ifdef SESSIONS
byte lossEpoch[MEMBERS];      /* the last marked epoch of its lineage */
byte leaderLoss[MEMBERS];     /* the same in a leader's memory, with the marks that its learners have reported */
byte endings;                 /* the writes that end all sessions */
#define sessions(assignment) assignment
#else
#define sessions(assignment) skip
#endif

#ifdef LINEAGE
bool lacksStart[MEMBERS];     /* its lineage does not reach back to the first write */
bool leaderLacksStart[MEMBERS];
bool hasSnapshot[MEMBERS];    /* a snapshot has the first write, so that its log file no longer matters */
#define lineage(assignment) assignment
#else
#define lineage(assignment) skip
#endif

/* A learner's link */
byte leader[MEMBERS] = NOBODY, phase[MEMBERS];
byte confirmers[MEMBERS];     /* who has answered its leader's pings since it connected */

/* A leader's memory */
byte stage[MEMBERS], epoch[MEMBERS], leaderId[MEMBERS];
mtype basis[MEMBERS];
bool byClock[MEMBERS];                       /* its epoch comes from the clock */
bool needsRecovering[MEMBERS];               /* the complete voters that had come were not a quorum */
byte history[MEMBERS];                       /* its own disk may lag behind this */
byte committed[MEMBERS];                     /* includes the log that it began with */
byte activeList[MEMBERS];                    /* like `list` */
byte oldVoters[MEMBERS], newVoters[MEMBERS]; /* the same, except during a reconfiguration */

/* A leader's records of its learners */
byte came[MEMBERS], recovering[MEMBERS], damaged[MEMBERS], newcomers[MEMBERS];   /* from FOLLOWERINFO */
byte informed[MEMBERS];       /* came with the proposed or the new list; only an assumption reads this */
byte promised[MEMBERS];
byte ahead[MEMBERS];          /* promised, only proposed as voters, and with a better log than the leader's */
byte behind[MEMBERS];         /* promised, complete, and with a log that ends before the proposed list */
byte entered[MEMBERS];
byte ackers[LAST_WRITE + 1];
#ifdef FOREIGN
byte natives[MEMBERS], aliens[MEMBERS];   /* came with that history id, whether it counts or not */
byte unused[MEMBERS];                     /* came without a transaction */
byte idRank[MEMBERS];                     /* the epoch of the member that `leaderId` is from; ANY if the id counts */
#endif

/* The run as a whole */
byte writes, losses, newestEpoch, busy = NOBODY;
byte epochOf[LAST_WRITE + 1];
byte changes;                 /* the writes that propose NEW_LIST */

/* Scratch, which is zero between steps */
byte peer, n, w, each, followers, held;
inline clearScratch() { peer = 0; n = 0; w = 0; each = 0; followers = 0; held = 0 }

#define has(set, element) (((set) >> (element)) & 1)
#define add(set, element) set = set | 1 << (element)
#define remove(set, element) set = set & ~(1 << (element))
#define put(set, element, isIn) set = set & ~(1 << (element)) | (isIn) << (element)
#define size(set) (has(set, 0) + has(set, 1) + has(set, 2) + has(set, 3) + has(set, 4))
#define max(a, b) ((a) > (b) -> (a) : (b))
#define when(test, action) if :: test -> action :: else fi

#define first(set) ((set) & 2 -> 1 : ((set) & 4 -> 2 : ((set) & 8 -> 3 : ((set) & 16 -> 4 : 0))))
#define last(set) ((set) & 16 -> 4 : ((set) & 8 -> 3 : ((set) & 4 -> 2 : (set) >> 1)))
#define zxid(write) (epochOf[write] * 8 + (write))
#define boss leader[me]

#define mayPick(m, test) :: m < MEMBERS && test((m % MEMBERS)) -> peer = m
#define pickPeer(test) if mayPick(0, test) mayPick(1, test) mayPick(2, test) mayPick(3, test) mayPick(4, test) fi

/* Member lists. A list's version is the zxid of the write that made it. */
#if defined(NEW_LIST)
#define proposal(set) last((set) & changes)
#define votersOf(m, write) (write -> NEW_LIST : fileVoters(m))
#define isNewer(a, b) (zxid(a) > zxid(b))
/* A proposed list counts only if the member has stored it, and a candidate withdraws one that its log lacks. */
#define knownVoters(m) (votersOf(m, list[m]) | (log[m] & changes && knowsChange(m) -> NEW_LIST : 0))
#define nextVoters(l) (history[l] & changes && knowsChange(l) -> NEW_LIST : oldVoters[l])
#elif defined(FOREIGN_LIST)
#define votersOf(m, write) (write -> FOREIGN_LIST : OLD_LIST)
#define isNewer(a, b) (a > b)
#define knownVoters(m) votersOf(m, list[m])
#define nextVoters(l) oldVoters[l]
#else
#define votersOf(m, write) fileVoters(m)
#define isNewer(a, b) false
#define knownVoters(m) fileVoters(m)
#define nextVoters(l) oldVoters[l]
#endif
#define voters(l) (oldVoters[l] | newVoters[l])

inline readLists(l) { oldVoters[l] = votersOf(l, activeList[l]); newVoters[l] = nextVoters(l) }
