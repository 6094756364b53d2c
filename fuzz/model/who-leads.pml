/* A model of the rule in src/replication/leader/best-log.ts, for Spin. `npm run prove -- model` runs it, with each of the bugs below.
 *
 * There are three replicas. Replica 0 may return with an old copy, or without the end of its log, and nothing shows that. Replica 1 may
 * return with damage that it reports. Each disk is harmed once, and only while another replica that has acknowledged the committed records is intact.
 *
 * The property: a replica that begins to serve has all committed records. The one exception is the manual's: a comparison has reached
 * its time limit, and no intact replica has taken part. The run ends there. Rule 4 of best-log.ts ends such a limit too, and is left out.
 *
 * Left out: the controller's own faults, moves, changes of min.insync.replicas, unclean elections, and liveness. So is all that
 * follows once an old copy has served: a follower's report of it, and the stored epoch that another log disproves.
 */
#ifndef MIN_ISR
#define MIN_ISR 2
#endif

/* The bugs. */
#define NO_BUG 0
#define ONE_REPORT 1            /* A doubted holder waits for no second one. */
#define FETCH_ENDS_DOUBT 2      /* Any fetch ends the doubt. */
#define ELECTION_ENDS_DOUBT 3   /* The doubt ends when the comparison begins. */
#define LAST_HOLDER_LEADS 4     /* The only holder that damage has left does not wait for the other replicas. */
#define NO_MARK 5               /* Only records show the epoch of a log. */
#define MARK_WITHOUT_OFFSET 6   /* The stored epoch counts although the log does not reach its start. */
#define TRUNCATION_DROPS_MARK 7 /* A truncation lowers the epoch of a log. */
#define COMMIT_BELOW_START 8    /* Records are committed before the ISR has reached the start of the epoch. */
#define STALE_WINNER 9          /* The winner of a comparison leads although it has restarted since its report. */
#ifndef BUG
#define BUG NO_BUG
#endif

#define MAX_EPOCH (BUG == TRUNCATION_DROPS_MARK -> 5 : 4)
#define MAX_LENGTH 2
#define NONE 3

/* A log is a number with three bits for the epoch of each record, the first record lowest. */
#define LENGTH(l) ((l) == 0 -> 0 : ((l) < 8 -> 1 : 2))
#define PREFIX(l, n) ((l) & ((1 << 3 * (n)) - 1))
#define STARTS(l, p) (PREFIX(l, LENGTH(p)) == (p))
#define LAST(l) ((l) < 8 -> (l) : (l) >> 3)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define BIT(i) (1 << (i))
#define IN(set, i) ((set) >> (i) & 1)
#define SIZE(set) (IN(set, 0) + IN(set, 1) + IN(set, 2))

/* A mark is the stored epoch whose start the log has reached, and that start offset. */
#define MARK(i) (BUG != NO_MARK && (BUG == MARK_WITHOUT_OFFSET || LENGTH(logs[i]) >= markOffset[i]) -> markEpoch[i] : 0)
#define OFFSET(i, n) (i == 2 -> 0 : n) /* Replica 2 never loses its end. */
#define EPOCH(i) MAX(MARK(i), LAST(logs[i]))
#define RANK(i) (EPOCH(i) * 4 + LENGTH(logs[i]))

#define SERVING (leader != NONE && !isComparing)
#define FOLLOWS(i) (SERVING && STARTS(logs[leader], logs[i]))
#define ACKS(i, n) (FOLLOWS(i) && LENGTH(logs[i]) >= (n) && (BUG == NO_MARK || start == 0 || LENGTH(logs[i]) < start || EPOCH(i) == epoch))
#define ALL_ACK(n) ((!IN(isr, 0) || ACKS(0, n)) && (!IN(isr, 1) || ACKS(1, n)) && (!IN(isr, 2) || ACKS(2, n)))
#define NEXT (BUG == COMMIT_BELOW_START -> LENGTH(committed) + 1 : MAX(LENGTH(committed) + 1, start))
#define CAUGHT_UP(i) ACKS(i, MAX(LENGTH(committed), start))

#define IS_ELECTABLE(i) (leader == NONE && (isr != 0 -> IN(isr, i) : (elr != 0 -> IN(elr, i) : lastKnown == i)))
#define OTHERS ((isr | elr) & ~BIT(leader))
#define IS_ENOUGH (OTHERS != 0 -> (heard & OTHERS) != 0 || BUG == ONE_REPORT : heard == 7 || BUG == LAST_HOLDER_LEADS)
#define DECIDING (isComparing && winner == NONE)
#define MAY_HARM(i) (!IN(harmed, i) && (intact & ~BIT(i)) != 0)

byte logs[3], markEpoch[3], markOffset[3], committed
byte copy, copyMarkEpoch, copyMarkOffset
byte isr = 7, elr, lastKnown = NONE, leader = NONE, epoch, start
/* Only harmed replicas are noted as doubted. Any other may have restarted too, so it may compare or lead at once. */
byte doubted, winner = NONE
bool isComparing, isOver
/* The replicas that have acknowledged all committed records, and were not harmed since. */
byte intact = 7
byte harmed
hidden byte isLate, heard, candidates, best, j, newIsr

inline resign() { leader = NONE; isComparing = false; winner = NONE; start = 0 }

/* As in src/metadata/decide/partitions.ts. */
inline setIsr(members) {
  newIsr = (members); elr = (elr | isr) & ~newIsr; isr = newIsr
  elr = (SIZE(isr) >= MIN_ISR -> 0 : elr)
  if :: leader != NONE && !IN(isr, leader) -> lastKnown = leader; resign() :: else fi
  lastKnown = (isr == 0 -> lastKnown : NONE)
}

inline dropCopy() { copy = 0; copyMarkEpoch = 0; copyMarkOffset = 0 }
inline forget(i) { logs[i] = 0; markEpoch[i] = 0; markOffset[i] = 0 }

/* All runs that have ended are one state. */
inline endIfOver() {
  if
  :: isOver ->
       forget(0); forget(1); forget(2);
       committed = 0; dropCopy(); harmed = 0; isr = 0; elr = 0; doubted = 0; intact = 0; resign()
  :: else
  fi
}

inline serve() {
  if
  :: STARTS(logs[leader], committed)
  :: else -> assert(isLate && (intact & heard) == 0); isOver = true
  fi
  doubted = doubted & ~BIT(leader); isComparing = false
  epoch++; start = LENGTH(logs[leader]); isOver = isOver || epoch == MAX_EPOCH
  endIfOver()
}

inline elect(i, hasRestarted) {
  leader = i
  if :: IN(isr, i) :: else -> setIsr(BIT(i)) fi
  if
  :: IN(doubted, i) || hasRestarted -> isComparing = true; doubted = (BUG == ELECTION_ENDS_DOUBT -> doubted & ~BIT(i) : doubted)
  :: else -> isLate = false; serve()
  fi
}

inline consider(i) { best = (IN(candidates, i) && RANK(i) > RANK(best) -> i : best) }

/* No log changes during a comparison, and a restart drops a report. So all reports may as well arrive at the end. */
inline decide(reports) {
  heard = reports; heard = heard | BIT(leader); isLate = !IS_ENOUGH;
  candidates = (!isLate && (heard & OTHERS) != 0 -> heard & OTHERS : heard)
  best = leader; consider(0); consider(1); consider(2)
  if
  :: STARTS(logs[leader], logs[best]) -> serve()
  :: else -> winner = best; isOver = isLate && (intact & heard) == 0; endIfOver()
  fi
}

inline restart(i) {
  if :: leader == i || (winner == i && BUG != STALE_WINNER) -> resign() :: else fi
}

inline harm(i) { restart(i); doubted = doubted | BIT(i); intact = intact & ~BIT(i); harmed = harmed | BIT(i) }

active [3] proctype replica() {
end: do
  :: d_step { !isOver && leader == _pid && SERVING && LENGTH(logs[_pid]) < MAX_LENGTH -> logs[_pid] = logs[_pid] | epoch << 3 * LENGTH(logs[_pid]) }
  :: d_step { !isOver && leader == _pid && SIZE(isr) >= MIN_ISR && ALL_ACK(NEXT) -> committed = PREFIX(logs[_pid], NEXT); intact = isr }

  /* A follower truncates one record, or copies one. Any replica stores the epoch once it has reached its start. */
  :: d_step { !isOver && SERVING && !FOLLOWS(_pid) ->
       if
       :: BUG != TRUNCATION_DROPS_MARK -> markEpoch[_pid] = EPOCH(_pid); markOffset[_pid] = OFFSET(_pid, LENGTH(logs[_pid]) - 1)
       :: else
       fi
       logs[_pid] = PREFIX(logs[_pid], LENGTH(logs[_pid]) - 1) }
  :: d_step { !isOver && FOLLOWS(_pid) && logs[_pid] != logs[leader] -> logs[_pid] = PREFIX(logs[leader], LENGTH(logs[_pid]) + 1) }
  :: d_step { !isOver && BUG != NO_MARK && FOLLOWS(_pid) && start > 0 && LENGTH(logs[_pid]) >= start && EPOCH(_pid) != epoch ->
       markEpoch[_pid] = epoch; markOffset[_pid] = OFFSET(_pid, start) }

  /* It catches up and joins the ISR, or leaves it. */
  :: d_step { !isOver && CAUGHT_UP(_pid) -> doubted = doubted & ~BIT(_pid); intact = intact | BIT(_pid); setIsr(isr | BIT(_pid)) }
  :: d_step { !isOver && BUG == FETCH_ENDS_DOUBT && FOLLOWS(_pid) -> doubted = doubted & ~BIT(_pid) }
  :: d_step { !isOver && IN(isr, _pid) && (MIN_ISR > 1 || isr != BIT(_pid)) -> setIsr(isr & ~BIT(_pid)) }

  /* It restarts, perhaps with a harmed disk. */
  :: d_step { !isOver -> restart(_pid) }
  :: d_step { !isOver && _pid == 0 && copy == 0 && !IN(harmed, 0) -> copy = logs[0]; copyMarkEpoch = markEpoch[0]; copyMarkOffset = markOffset[0] }
  :: d_step { !isOver && _pid == 0 && MAY_HARM(0) ->
       harm(0); logs[0] = copy; markEpoch[0] = copyMarkEpoch; markOffset[0] = copyMarkOffset; dropCopy() }
  :: d_step { !isOver && _pid < 2 && MAY_HARM(_pid) && logs[_pid] != 0 ->
       harm(_pid); logs[_pid] = PREFIX(logs[_pid], LENGTH(logs[_pid]) - 1)
       if
       :: _pid == 0 -> dropCopy()
       :: _pid == 1 && IN(isr | elr, 1) -> setIsr(isr & ~2); elr = elr & ~2; lastKnown = (isr == 0 -> 1 : NONE)
       :: else
       fi }

  /* The controller elects it. */
  :: d_step { !isOver && IS_ELECTABLE(_pid) -> elect(_pid, false) }
  :: d_step { !isOver && IS_ELECTABLE(_pid) -> elect(_pid, true) }

  /* The comparison ends with no report, with one, or with all. If that is not enough, the time is over. With min.insync.replicas=1, the only holder does not
   * wait for replicas that are down, which counts as the end of the time here. */
  :: d_step { !isOver && DECIDING -> decide(BIT(_pid)) }
  :: d_step { !isOver && DECIDING && leader == _pid -> decide(7) }

  /* The controller hands the leadership over. A holder compares again. Any other winner leads at once, and the loser is no holder. */
  :: d_step { !isOver && winner == _pid ->
       j = leader; resign()
       if
       :: IN(isr | elr, _pid) -> best = (IN(isr, _pid) -> isr & ~BIT(j) : BIT(_pid)); setIsr(best)
       :: else -> setIsr(BIT(_pid)); elr = elr & ~BIT(j); doubted = doubted & ~BIT(_pid)
       fi
       elect(_pid, false) }
  od
}
