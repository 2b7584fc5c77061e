/*
 * Reconfiguration with reserved epochs, for one partition and four workers. Sets are bit masks.
 * docs/internals/reserved-epochs.md relates the steps to the code and lists the assumptions.
 *
 * Each process is one term: the initial primary, an election, which uses any ring ever stored, or a change of voters,
 * which uses compare-and-swap. Any step can be delayed forever, which covers crashes, lost messages, concurrent
 * controllers and a ring store outage. Each leader writes once.
 *
 * check.sh defines EVENT, the configuration, and M, the mutation (0 for none).
 */
#define REMOVAL 1
#define LOSS 2
#define RECOVERY 3
#define ROLLBACK 4

#define TERMS 3
#define RANGE 2
#define BIT(n) (1 << (n))
#define SIZE(s) (((s) & 1) + ((s) >> 1 & 1) + ((s) >> 2 & 1) + ((s) >> 3 & 1))
#define MAJORITY(s) (SIZE(s) / 2 + 1)
#define ANY(step) :: step(0) :: step(1) :: step(2) :: step(3)
/* The workers that have promised no epoch above e. */
#define OPEN(e) ((promised[0] <= e) + 2 * (promised[1] <= e) + 4 * (promised[2] <= e) + 8 * (promised[3] <= e))
#define ME _pid

/* The ring store. `range` is the first reserved epoch, and `pending` the attempt if it exceeds the epoch. */
byte ringVoters = 7, ringEpoch = 1, counter = 1 + RANGE, range = 2, pending;
/* The ring versions that allow an election. A stale controller can have any of them. */
byte copyVoters[TERMS + 1] = 7, copyRange[TERMS + 1] = 2, last;
bool isRenewed, hasHappened, isRolledBack;
byte lossEpoch;
/* The workers' disks. A log is the set of terms whose write it contains. */
byte promised[4] = {1, 1, 1, 0};
byte synced[4] = {1, 1, 1, 0};
byte entries[4];
/* Per term: its epoch, voters and initial log; and the sets of terms that have served or acknowledged a write. */
byte epoch[TERMS], voters[TERMS], base[TERMS], served, acked, started;
hidden byte i, j, k;

/* After an accepted data loss, worker 0 is the only voter. */
#define AFTER_LOSS(t) (voters[t] == 1)

inline check() {
  for (i : 0 .. TERMS - 1) { for (j : 0 .. TERMS - 1) {
    if
    :: i != j && (served & BIT(i)) && (served & BIT(j)) && epoch[i] <= epoch[j] && AFTER_LOSS(i) == AFTER_LOSS(j) ->
      assert(epoch[i] != epoch[j]);                                    /* versions are unique */
      assert(!(acked & BIT(i)) || (base[j] & BIT(i)));                 /* acknowledged writes survive */
      assert(SIZE(OPEN(epoch[i]) & voters[i]) < MAJORITY(voters[i]));  /* a replaced primary gets no quorum */
      for (k : 0 .. TERMS - 1) {                                       /* "applied" and "not applied" are final */
        assert(epoch[k] >= epoch[i] || (base[i] & BIT(k)) == (base[j] & BIT(k)))
      }
    :: else
    fi
  }
  /* The epoch of an accepted loss separates the old history from the new one. */
  assert(!lossEpoch || !(served & BIT(i)) || AFTER_LOSS(i) == (epoch[i] > lossEpoch)) }
}

inline store() {
  if
  :: range && (!pending || M == 11) && (ringEpoch || M == 14) && started < TERMS ->
    last++; copyVoters[last] = ringVoters; copyRange[last] = range
  :: else
  fi
}

#define QUORUM (M == 1 -> 1 : MAJORITY(old))
#define RANK(s, l) ((M == 2 -> 0 : 8 * s) + SIZE(l))
#define FENCE(n) d_step { (old & ~have & BIT(n)) && SIZE(have) < QUORUM && promised[n] <= epoch[ME] -> \
  promised[n] = epoch[ME]; \
  if :: !have || RANK(synced[n], entries[n]) > RANK(best, base[ME]) -> leader = n; best = synced[n]; base[ME] = entries[n] \
     :: else fi; have = have | BIT(n) }
#define SYNC(n) d_step { (voters[ME] & ~have & BIT(n)) && promised[n] <= epoch[ME] -> \
  promised[n] = epoch[ME]; synced[n] = epoch[ME]; entries[n] = base[ME]; have = have | BIT(n) }
/* Followers can store the write before the leader's own disk does. */
#define APPEND(n) d_step { (served & BIT(ME)) && (have & ~stored & BIT(n)) && synced[n] == epoch[ME] && \
  (promised[n] == epoch[ME] || M == 3) -> entries[n] = entries[n] | BIT(ME); stored = stored | BIT(n); \
  if :: SIZE(stored) >= MAJORITY(voters[ME]) -> acked = acked | BIT(ME); check() :: else fi; skip }
/* To stay small, the other configurations only exchange workers 2 and 3. */
#define REPLACE(n) old != 1 && (old & BIT(n)) && (EVENT == REMOVAL || n >= 2) -> voters[ME] = 15 - BIT(n)

active [TERMS] proctype term() {
  byte old, have, stored, leader, best;
  bool isChange;
  atomic {
    started == ME; started++;
    if
    :: ME == 0 -> epoch[0] = 1; voters[0] = 7; have = 7; served = 1; goto lead
    :: ME > 0 ->                                        /* take a reserved epoch */
      select(best : 0 .. last);
      old = copyVoters[best]; voters[ME] = old;
      epoch[ME] = copyRange[(M == 4 -> last : best)];
      if :: skip :: epoch[ME]++ fi;
      for (best : 0 .. ME - 1) {                        /* it has one owner, who uses it once */
        if :: epoch[best] == epoch[ME] && M != 5 -> epoch[ME] = 0; voters[ME] = 0; goto done :: else fi
      }
      best = 0
    :: ME > 0 && !isRolledBack ->                       /* allocate an epoch */
      isChange = true; old = ringVoters;
      if :: M == 6 && ME == 1 -> pending = range :: else -> counter++; pending = counter fi;
      epoch[ME] = pending;
      if ANY(REPLACE) :: voters[ME] = old fi
    fi
  }
  do
  ANY(FENCE)
  :: d_step { SIZE(have) == QUORUM && (voters[ME] & BIT(leader)) && promised[leader] == epoch[ME] &&   /* select */
      synced[leader] == best && entries[leader] == base[ME] ->
      synced[leader] = epoch[ME]; have = BIT(leader); old = voters[ME] & ~old; leader = 0; best = 0 }; break
  od;
lead:
  do
  ANY(SYNC)
  ANY(APPEND)
  :: d_step { !(served & BIT(ME)) && SIZE(have) >= (M == 7 -> 1 : MAJORITY(voters[ME])) && !(old & ~have) &&   /* commit */
      (!isChange || pending == epoch[ME]) ->
      if :: isChange && M != 8 -> ringVoters = voters[ME]; ringEpoch = epoch[ME]; pending = 0; store() :: else fi;
      served = served | BIT(ME); check(); skip }
  :: d_step { (served & BIT(ME)) && !isChange && !isRolledBack &&                                      /* record */
      (ringEpoch < epoch[ME] && (ringEpoch && ringVoters == voters[ME] || M == 12) || M == 9) ->
      ringEpoch = epoch[ME]; ringVoters = voters[ME]; assert(ringEpoch > lossEpoch) }
  od;
done: skip
}

#define REMOVE(n) d_step { EVENT == REMOVAL && !(ringVoters & BIT(n)) && synced[n] && promised[n] <= ringEpoch -> \
  synced[n] = 0; entries[n] = 0; promised[n] = (M == 10 -> 0 : promised[n]) }
#define MAY_HAPPEN(event) (EVENT == event && !hasHappened && started < TERMS)
/* Adopts a configuration that a worker has, if a majority of its voters or all other workers know no later epoch. */
#define RECOVER(t) d_step { MAY_HAPPEN(RECOVERY) && (served & BIT(t)) && \
  (SIZE(OPEN(epoch[t]) & voters[t]) >= 2 || (OPEN(epoch[t]) | voters[t]) == 15 || M == 15) -> \
  hasHappened = true; ringVoters = voters[t]; ringEpoch = epoch[t]; range = 0; pending = 0; \
  do :: M == 16 && OPEN(counter - 1) == 15 -> counter-- :: else -> break od; skip }

active proctype ringStore() {
  do
  :: d_step { !isRenewed && started < TERMS && (!isRolledBack || M == 17) ->                           /* reserve */
      isRenewed = true; range = counter + 1; counter = counter + RANGE; store() }
  ANY(REMOVE)
  /* Accepts a data loss. The disks that were given up may return, and stale controllers may use them. */
  :: d_step { MAY_HAPPEN(LOSS) -> hasHappened = true;
      lossEpoch = (M == 13 -> ringEpoch : counter); ringVoters = 1; ringEpoch = 0; pending = 0; store() }
  :: RECOVER(0)
  :: RECOVER(1)
  /* Restores the first ring. `counter` remains, because it also represents the epoch clock. */
  :: d_step { MAY_HAPPEN(ROLLBACK) -> hasHappened = true;
      isRolledBack = true; ringVoters = 7; ringEpoch = 1; range = 2; pending = 0 }
  /* Confirms the restored ring: a fence quorum has promised nothing above its epoch counter. */
  :: d_step { isRolledBack && SIZE(OPEN(1 + RANGE) & 7) >= 2 -> isRolledBack = false }
  od
}
