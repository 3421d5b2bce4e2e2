/* Homes (protocol/claims.md, "Homes") for one counter: short claims beside full ones, promises, marks and settling.
 * `scripts/check model` searches all schedules. claim.pml has the full claims in more detail, and explains how both
 * models do without queues and Lamport times.
 *
 * Properties
 *   within_limit     The nodes together never admit more than the limit.
 *   denial_is_right  A denied request would not have fitted.
 *   makes_progress   Once all nodes have a mark and the open short claims have closed, an attempt that the earliest full
 *                    claim repeats decides all its requests, if the counts have arrived.
 *
 * The model allows more than the code does:
 *   - A node may begin a full claim at any time. That includes the fall-back after a short claim, and a silent home.
 *   - A short claim may close at any time without a grant. That is also how a refusal looks to the asker.
 *   - A home settles on the hits that a peer had when it dropped its grants. The code waits for later ones too.
 *   - A joining node may answer as a home as soon as it is settled.
 *
 * Left out: all that claim.pml leaves out, except as said under SLIDING. Also costs above 1, clocks that differ, probes,
 * and the matching of a settling answer to its question. A node that leaves loses no hits. Nothing ties this file to the
 * code: change both together.
 *
 * Sizes, all set by scripts/lib/check/model.py
 *   NODES, LIMIT     There are free parts if LIMIT >= 2 * NODES, unless the counter slides.
 *   HOME             The home among all nodes. In a view without that node, node 0 is the home.
 *   FULLS, SHORTS    The claims of each kind that are open at the same time, at any nodes.
 *   WANT             A claim wants 1 hit or this many.
 *   REFILLS          1: a full claim may want hits for later requests, so that its grant stays.
 *   GOSSIP           0: no counts arrive, except those that a new node or an unsettled home waits for.
 *   JOIN, LEAVE      1: the last node joins, or leaves. Each node sees that at a time of its own.
 *   RESETTLE         1: any node may settle anew while the others see no change, as when a peer stops being silent.
 *   SLIDING          1: windows follow each other without end, on one shared clock, and there are promised claims. The
 *                    previous window counts in full, as it does at the start of the current one.
 * Each BROKEN_* switch takes out one rule, and the search must then find a violation.
 */

#if NODES < 2 || NODES > 3 || FULLS < 1 || FULLS > 2 || SHORTS < 1 || SHORTS > 3
#error "expected 2 or 3 nodes, 1 or 2 full claims, and 1 to 3 short ones"
#endif
#if JOIN + LEAVE + RESETTLE + SLIDING > 1 || (JOIN + LEAVE > 0 && NODES < 3)
#error "expected at most one of JOIN, LEAVE, RESETTLE and SLIDING, and 3 nodes for the first two"
#endif

#define NONE 255
#define LAST (NODES - 1)
#define ALL ((1 << NODES) - 1)
#define min(a, b) ((a) < (b) -> (a) : (b))
#define max(a, b) ((a) > (b) -> (a) : (b))
#define saturating_sub(a, b) ((a) > (b) -> (a) - (b) : 0)

/* What a full claim is at the moment. Each wanted hit belongs to a waiting request, except in a refill. */
#define FIRST 0
#define REFILL 1
#define PROMISED 2
#define REPEATED 3
#define REPEATED_AS_EARLIEST 4

/* In windows, the current one included. */
#define GRANT_LASTS 2
#ifdef BROKEN_MARK_ENDS_WITH_GRANT
#define MARK_LASTS GRANT_LASTS
#else
#define MARK_LASTS (SLIDING -> GRANT_LASTS + 1 : 1)
#endif

typedef Node {
  byte view;                   /* a bit for each node, itself too */
  byte known[NODES];           /* hits by node; its own are exact */
  byte known_before[NODES];    /* the same for the previous window */
  byte granted;
  byte grant_lasts;
  bool is_closed;              /* the free part is given up */
  byte clock;                  /* so many of the open full claims are not after it */
  byte mark_lasts;             /* 0: it has no mark */
  byte snapshot;               /* its hits when it last dropped its grants */

  /* Only at nodes that can be the home. */
  byte promise[NODES];
  byte promise_before[NODES];
  byte awaited[NODES]          /* the hits that it must know to be settled; NONE before the answer, 0 once it knows them */
}

typedef Full {
  byte owner;
  byte want;
  byte stage;
  byte promise;
  byte told[NODES]  /* ceilings; NONE while one is owed */
}

typedef Short {
  byte owner;
  byte want;
  byte promise;
  byte total  /* NONE until the home has answered */
}

Node node[NODES];
Full fulls[FULLS + 1];     /* the earliest first; those after the open ones are all 0 */
Short shorts[SHORTS + 1];  /* likewise, but sorted by owner, because their times do not matter */
byte fulls_count, shorts_count;
bool is_joining = JOIN;
bool has_left;

/* Valid within one step. */
hidden byte i, j, k, asker, counted, admitted, free_part, wanted, part, room, grant, waiting, unused, keep;
hidden byte within_limit, denial_is_right, makes_progress, must_end;

#define hits(n) node[n].known[n]
#define known_of(n, peer) (node[n].known[peer] + node[n].known_before[peer])
#define allowance(n) (free_part + node[n].granted)
#define sees(n, peer) ((node[n].view >> (peer)) & 1)
#define nodes_count(n) (sees(n, 0) + sees(n, 1) + sees(n, 2))
#define free_part_among(count) (SLIDING -> 0 : LIMIT / 2 / (count))
#define runs(n) (!has_left || n != LAST)
#define has_joined(n) (!is_joining || n != LAST)
#define is_ready(n) (runs(n) && has_joined(n))
#define has_met(n) (sees(n, LAST) && sees(LAST, n) && node[LAST].known[n] >= node[n].snapshot)
#define has_answers(c) (fulls[c].told[0] != NONE && fulls[c].told[1] != NONE && fulls[c].told[LAST] != NONE)
#define home_of(n) (sees(n, HOME) -> HOME : 0)
/* To save states, a node keeps only promises that it may still read. In a fixed window, a mark never ends. */
#define reads_promises(n) ((n == HOME || (n == 0 && JOIN + LEAVE > 0)) && (SLIDING || node[n].mark_lasts == 0))

#ifdef BROKEN_UNSETTLED_HOME_ANSWERS
#define is_settled(n) true
#else
#define is_settled(n) (node[n].awaited[0] == 0 && node[n].awaited[1] == 0 && node[n].awaited[LAST] == 0)
#endif

#ifdef BROKEN_ONLY_HOME_HEEDS_MARK
#define may_begin_short(n) runs(n)
#else
#define may_begin_short(n) (runs(n) && node[n].mark_lasts == 0)
#endif
#define shorts_have_ended (shorts_count == 0 && !may_begin_short(0) && !may_begin_short(1) && !may_begin_short(LAST))

/* Requests */

/* Sets counted and free_part as node n sees them, and what all nodes have truly admitted. Clears what n no longer needs. */
inline look(n) {
  counted = 0;
  admitted = 0;
  for (i : 0 .. LAST) {
    counted = counted + known_of(n, i);
    admitted = admitted + known_of(i, i);
    node[n].promise[i] = (reads_promises(n) && node[n].promise[i] > node[n].known[i] -> node[n].promise[i] : 0);
    node[n].promise_before[i] = (node[n].promise_before[i] > node[n].known_before[i] -> node[n].promise_before[i] : 0);
    node[n].awaited[i] = (node[n].awaited[i] > node[n].known[i] -> node[n].awaited[i] : 0)
  }
  free_part = saturating_sub(free_part_among((LEAVE -> NODES : nodes_count(n))), hits(n));
  free_part = min(free_part, saturating_sub(LIMIT / 2, counted));
  node[n].is_closed = node[n].is_closed && free_part > 0;
  free_part = (node[n].is_closed -> 0 : free_part);
  node[n].grant_lasts = (node[n].granted > 0 -> node[n].grant_lasts : 0)
}

inline admit(n) {
  within_limit = admitted < LIMIT;
  assert(within_limit);
  node[n].granted = node[n].granted - (free_part == 0);
  hits(n)++;
  look(n)
}

inline deny() {
  denial_is_right = admitted >= LIMIT;
  assert(denial_is_right)
}

/* Decides as many of the `waiting` requests as the known hits and the allowance can. */
inline decide(n) {
  look(n);
  do
  :: waiting > 0 && counted >= LIMIT -> deny(); waiting--
  :: waiting > 0 && counted < LIMIT && allowance(n) > 0 -> admit(n); waiting--
  :: else -> break
  od;
  skip
}

inline shrink(n) {
  node[n].is_closed = node[n].is_closed || free_part > keep;
  node[n].granted = (free_part > keep -> keep : min(node[n].granted, keep - free_part));
  look(n)
}

inline take_back_unused(n) {
  unused = min(grant, node[n].granted);
  node[n].granted = node[n].granted - unused;
  look(n)
}

/* The wants of node n: those of its full claims before place c, and those of all its short claims. */
inline wanted_before(n, c) {
  wanted = 0;
  for (i : 0 .. FULLS - 1) { wanted = wanted + (i < c && fulls[i].owner == n -> fulls[i].want : 0) }
  for (i : 0 .. SHORTS - 1) { wanted = wanted + (shorts[i].owner == n -> shorts[i].want : 0) }
  skip
}

/* Short claims */

inline keep_promise(n, author, amount) {
#ifdef BROKEN_LAST_PROMISE_COUNTS
  node[n].promise[author] = amount;
#else
  node[n].promise[author] = max(node[n].promise[author], amount);
#endif
  look(n)
}

inline move_short(from, to) {
  shorts[to].owner = shorts[from].owner;
  shorts[to].want = shorts[from].want;
  shorts[to].promise = shorts[from].promise;
  shorts[to].total = shorts[from].total
}

inline begin_short(n, amount) {
  look(n);
  wanted_before(n, FULLS);
  j = shorts_count;
  do
  :: j > 0 && shorts[j - 1].owner > n -> move_short(j - 1, j); j--
  :: else -> break
  od;
  shorts_count++;
  shorts[j].owner = n;
  shorts[j].want = amount;
  shorts[j].promise = hits(n) + allowance(n) + wanted + amount;
  shorts[j].total = NONE
}

inline end_short(s) {
  for (j : s .. SHORTS - 1) { move_short(j + 1, j) }
  shorts_count--
}

/* A change of its view ends a node's short claims, so the view in a question is the one that the asker has now. */
#define may_answer_short(n, s) \
  (runs(n) && s < shorts_count && shorts[s].total == NONE && home_of(shorts[s].owner) == n && \
   node[n].view == node[shorts[s].owner].view && is_settled(n) && node[n].mark_lasts == 0)

inline answer_short(n, s) {
  keep_promise(n, shorts[s].owner, shorts[s].promise);
  shorts[s].promise = 0;
  shorts[s].total = 0;
  for (i : 0 .. LAST) {
    part = max(node[n].promise[i], node[n].known[i]);
#ifndef BROKEN_TOTAL_OMITS_FREE_PARTS
    part = max(part, sees(n, i) * free_part_among(nodes_count(n)));
#endif
    shorts[s].total = shorts[s].total + part + max(node[n].promise_before[i], node[n].known_before[i])
  }
  /* Totals that lead to the same grant are stored as one, to save states. */
  shorts[s].total = min(max(shorts[s].total, LIMIT), LIMIT + shorts[s].want)
}

inline on_total(n, s) {
  look(n);
  room = saturating_sub(LIMIT + shorts[s].want, max(counted, shorts[s].total));
  grant = min(shorts[s].want, room);
  node[n].granted = node[n].granted + grant;
  waiting = shorts[s].want;
  decide(n);
#ifdef BROKEN_HOME_DENIES
  if
  :: waiting > 0 -> deny()
  :: else
  fi;
#endif
  take_back_unused(n);
  end_short(s)
}

/* Full claims */

inline move_full(from, to) {
  fulls[to].owner = fulls[from].owner;
  fulls[to].want = fulls[from].want;
  fulls[to].stage = fulls[from].stage;
  fulls[to].promise = fulls[from].promise;
  for (i : 0 .. LAST) { fulls[to].told[i] = fulls[from].told[i] }
  skip
}

/* Node n sees an attempt of the full claim c, its own or a peer's. */
inline mark(n, c) {
  if
  :: fulls[c].stage == PROMISED ->
#ifndef BROKEN_PROMISE_REPLACES_MARK
    node[n].mark_lasts = max(node[n].mark_lasts, 1);
#endif
#ifndef BROKEN_PROMISED_NOT_KEPT
    keep_promise(n, fulls[c].owner, fulls[c].promise);
#endif
    look(n)
  :: else ->
#ifndef BROKEN_NO_MARKS
    node[n].mark_lasts = MARK_LASTS;
#endif
    look(n)
  fi
}

inline ask(n, c) {
  for (i : 0 .. LAST) { fulls[c].told[i] = (i != n && sees(n, i) -> NONE : 0) }
  mark(n, c)
}

inline begin_full(n, c, first_stage, amount) {
  look(n);
  wanted_before(n, FULLS);
  j = fulls_count;
  do
  :: j > c -> move_full(j - 1, j); j--
  :: else -> break
  od;
  fulls_count++;
  for (i : 0 .. LAST) { node[i].clock = node[i].clock + (node[i].clock > c) }
  node[n].clock = c + 1;
  fulls[c].owner = n;
  fulls[c].want = amount;
  fulls[c].stage = first_stage;
  fulls[c].promise = (first_stage == PROMISED -> hits(n) + allowance(n) + wanted + amount : 0);
  ask(n, c)
}

inline end_full(c) {
  for (j : c .. FULLS - 1) { move_full(j + 1, j) }
  for (i : 0 .. LAST) { node[i].clock = node[i].clock - (node[i].clock > c) }
  fulls_count--
}

/* In this variant, the first attempt of a full claim is promised, asks the home before all others, and leaves no mark.
 * Three claims can then pass a limit of 2, because each sees only one of the others. The full claim F2 sees the earlier
 * F1, F1 sees the short claim S, and S sees only the promise of F2. */
#ifdef BROKEN_PROMISE_REPLACES_MARK
#define OPENING PROMISED
#define is_asked(n, c) (fulls[c].told[n] == NONE && (n == HOME || fulls[c].told[HOME] != NONE))
#else
#define OPENING FIRST
#define is_asked(n, c) (fulls[c].told[n] == NONE)
#endif

inline answer_full(n, c) {
  node[n].clock = max(node[n].clock, c + 1);
  mark(n, c);
  keep = (fulls[c].stage >= REPEATED || !has_joined(n) -> 0 : LIMIT);
  shrink(n);
  wanted_before(n, c);
#ifdef BROKEN_ANSWERS_OMIT_SHORT_CLAIMS
  for (i : 0 .. SHORTS - 1) { wanted = wanted - (shorts[i].owner == n -> shorts[i].want : 0) }
#endif
  fulls[c].told[n] = min(known_of(n, n) + allowance(n) + wanted, LIMIT)  /* more leaves no room either */
}

inline on_answers(n, c) {
  look(n);
  must_end = fulls[c].stage == REPEATED_AS_EARLIEST && counted == admitted;
  wanted_before(n, c);
  room = saturating_sub(LIMIT, counted + allowance(n) + wanted);
  for (i : 0 .. LAST) { room = saturating_sub(room, saturating_sub(fulls[c].told[i], known_of(n, i))) }
  grant = min(fulls[c].want, room);
  node[n].granted = node[n].granted + grant;
#ifdef BROKEN_PROMISED_RENEWS_GRANT
  node[n].grant_lasts = (grant > 0 -> GRANT_LASTS : node[n].grant_lasts);
#else
  node[n].grant_lasts = (SLIDING && grant > 0 && fulls[c].stage != PROMISED -> GRANT_LASTS : node[n].grant_lasts);
#endif
  waiting = (fulls[c].stage == REFILL -> 0 : fulls[c].want);
  decide(n);
  if
  :: fulls[c].stage == PROMISED || waiting > 0 -> take_back_unused(n)
  :: else
  fi;
  if
  :: waiting == 0 -> end_full(c)
  :: else ->
    makes_progress = !must_end;
    assert(makes_progress);
    fulls[c].want = waiting;
    fulls[c].promise = 0;
    fulls[c].stage = (c == 0 && shorts_have_ended -> REPEATED_AS_EARLIEST : REPEATED);
    ask(n, c)
  fi
}

/* Members and settling */

inline end_shorts_of(n) {
  k = shorts_count;
  do
  :: k > 0 && shorts[k - 1].owner == n -> k--; end_short(k)
  :: k > 0 && shorts[k - 1].owner != n -> k--
  :: else -> break
  od;
  skip
}

/* Their requests go into later claims. */
inline end_fulls_of(n) {
  k = fulls_count;
  do
  :: k > 0 && fulls[k - 1].owner == n -> k--; end_full(k)
  :: k > 0 && fulls[k - 1].owner != n -> k--
  :: else -> break
  od;
  skip
}

/* Step 1 of "Settle a home". Promises and marks stay. */
inline unsettle(n) {
  node[n].granted = 0;
#ifndef BROKEN_SHORT_CLAIMS_SURVIVE
  end_shorts_of(n);
#endif
  node[n].snapshot = hits(n);
  for (i : 0 .. LAST) {
#ifdef BROKEN_SETTLING_FORGETS_PROMISES
    node[n].promise[i] = 0;
#endif
    node[n].awaited[i] = (home_of(n) == n && i != n && sees(n, i) -> NONE : 0)
  }
  look(n)
}

#ifdef BROKEN_SETTLING_IGNORES_VIEWS
#define may_answer_settling(n, peer) (node[n].awaited[peer] == NONE)
#else
#define may_answer_settling(n, peer) (node[n].awaited[peer] == NONE && node[n].view == node[peer].view)
#endif

/* The home n gets the answer of a peer. */
inline on_settling_answer(n, peer) {
  node[n].awaited[peer] = node[peer].snapshot;
  node[n].known[peer] = (GOSSIP -> node[n].known[peer] : max(node[n].known[peer], node[peer].snapshot));
  look(n)
}

/* Node n sees a new peer. Its full claims keep their answers, and ask that peer too. */
inline on_join(n, peer) {
  node[n].view = node[n].view | (1 << peer);
  unsettle(n);
  node[peer].known[n] = (GOSSIP -> node[peer].known[n] : hits(n));
  for (k : 0 .. FULLS - 1) {
    if
    :: k < fulls_count && fulls[k].owner == n -> fulls[k].told[peer] = NONE
    :: else
    fi;
    fulls[k].stage = min(fulls[k].stage, REPEATED)  /* the new node has no mark yet */
  }
  skip
}

inline begin_anew(n) {
  end_fulls_of(n);
  unsettle(n)
}

inline leave() {
  has_left = true;
  end_fulls_of(LAST);
  end_shorts_of(LAST);
  /* Only its hits matter from now on. Clearing the rest saves states. */
  node[LAST].granted = 0;
  node[LAST].is_closed = false;
  node[LAST].clock = 0;
  node[LAST].mark_lasts = 0;
  for (i : 0 .. LAST) {
    node[LAST].known[i] = (i == LAST -> hits(LAST) : 0);
    node[LAST].promise[i] = 0
  }
  skip
}

inline on_leave(n) {
  node[n].view = ALL >> 1;
  node[n].known[LAST] = hits(LAST);
  begin_anew(n)
}

/* Windows */

/* A claim grants nothing after its window, so it is as good as closed. */
inline next_window() {
  for (asker : 0 .. LAST) {
    end_shorts_of(asker);
#ifndef BROKEN_CLAIM_OUTLIVES_WINDOW
    end_fulls_of(asker);
#endif
    node[asker].mark_lasts = saturating_sub(node[asker].mark_lasts, 1);
    node[asker].grant_lasts = saturating_sub(node[asker].grant_lasts, 1);
    node[asker].granted = (node[asker].grant_lasts > 0 -> node[asker].granted : 0);
    for (i : 0 .. LAST) {
      node[asker].known_before[i] = node[asker].known[i];
      node[asker].known[i] = 0;
      node[asker].promise_before[i] = node[asker].promise[i];
      node[asker].promise[i] = 0
    }
  }
  skip
}

/* Schedules */

#define STEPS_WITH_PEER(n, peer) \
  :: d_step { GOSSIP && runs(n) && node[n].known[peer] < hits(peer) -> node[n].known[peer]++; look(n) } \
  :: d_step { GOSSIP && node[n].known_before[peer] < node[peer].known_before[peer] -> node[n].known_before[peer]++; look(n) } \
  :: d_step { may_answer_settling(n, peer) -> on_settling_answer(n, peer) } \
  :: d_step { JOIN && !sees(n, peer) -> on_join(n, peer) }

#define may_begin_full(n, c) (is_ready(n) && fulls_count < FULLS && node[n].clock <= c && c <= fulls_count)

/* A step first chooses its claim, so that each inline is expanded once. That keeps the verifier quick to compile. */
proctype Steps(byte self) {
  byte place, stage, amount;  /* 0 between steps */
  do
  :: d_step { is_ready(self) -> waiting = 1; decide(self) }
  :: d_step { runs(self) -> look(self); keep = saturating_sub(allowance(self), 1); shrink(self) }

  :: atomic {
       has_joined(self) && shorts_count < SHORTS && may_begin_short(self) ->
       if :: amount = 1 :: WANT > 1 -> amount = WANT fi;
       d_step { begin_short(self, amount); amount = 0 }
     }
  :: atomic {
       if
       :: may_answer_short(self, 0) -> place = 0
       :: SHORTS > 1 && may_answer_short(self, 1) -> place = 1
       :: SHORTS > 2 && may_answer_short(self, 2) -> place = 2
       fi;
       d_step { answer_short(self, place); place = 0 }
     }
  :: atomic {
       if
       :: shorts_count > 0 && shorts[0].owner == self -> place = 0
       :: shorts_count > 1 && shorts[1].owner == self -> place = 1
       :: shorts_count > 2 && shorts[2].owner == self -> place = 2
       fi;
       if
       :: d_step { shorts[place].total != NONE -> on_total(self, place); place = 0 }
       :: d_step { end_short(place); place = 0 }
       fi
     }

  :: atomic {
       if :: may_begin_full(self, 0) -> place = 0 :: may_begin_full(self, 1) -> place = 1 fi;
       if :: stage = OPENING :: REFILLS -> stage = REFILL :: SLIDING -> stage = PROMISED fi;
       if :: amount = 1 :: WANT > 1 -> amount = WANT fi;
       d_step { begin_full(self, place, stage, amount); place = 0; stage = 0; amount = 0 }
     }
  :: atomic {
       if
       :: runs(self) && is_asked(self, 0) && sees(self, fulls[0].owner) -> place = 0
       :: runs(self) && is_asked(self, 1) && sees(self, fulls[1].owner) -> place = 1
       fi;
       d_step { answer_full(self, place); place = 0 }
     }
  :: atomic {
       if
       :: fulls_count > 0 && fulls[0].owner == self && has_answers(0) -> place = 0
       :: fulls_count > 1 && fulls[1].owner == self && has_answers(1) -> place = 1
       fi;
       d_step { on_answers(self, place); place = 0 }
     }

  STEPS_WITH_PEER(self, (self + 1) % NODES)
#if NODES > 2
  STEPS_WITH_PEER(self, (self + 2) % NODES)
#endif
#if JOIN
  :: d_step { !has_joined(self) && has_met(0) && has_met(1) -> is_joining = false }
#endif
#if LEAVE
  :: d_step { self == LAST && !has_left -> leave() }
  :: d_step { runs(self) && has_left && sees(self, LAST) -> on_leave(self) }
#endif
#if RESETTLE
  :: d_step { begin_anew(self) }
#endif
#if SLIDING
  :: d_step { self == 0 -> next_window() }
#endif
  od
}

init {
  byte n;
  atomic {
    for (n : 0 .. LAST) {
      node[n].view = (!JOIN -> ALL : (n == LAST -> 1 << LAST : ALL >> 1));
      run Steps(n)
    }
  }
}
