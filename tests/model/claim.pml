/* The claims of `admission: strict` (protocol/claims.md) for one counter in one fixed window.
 * `scripts/check model` searches all schedules. The names are those of src/cluster/strict. All claims here are full
 * ones; homes.pml adds the short ones.
 *
 * Properties
 *   within_limit     The nodes together never admit more than the limit. After a count was raised by hand,
 *                    this holds again when all nodes have dropped their grants.
 *   denial_is_right  A denied request would not have fitted.
 *   makes_progress   An attempt that is repeated by the earliest claim decides all its requests, if the
 *                    counts have arrived. No new claim gets before one that all peers have answered. So no
 *                    request is stuck, provided that a message which is repeated arrives in the end.
 *   refusal_ends     A node does not miss a member after a peer has told it that this one has left.
 *
 * Requests, claims and attempts go on without end. The model allows more than the code does:
 *   - A claim wants any amount, and its first attempt lets each peer keep any amount.
 *   - Only the order of Lamport times is kept. A new claim takes any place after its node's clock, as if
 *     claims for other counters had advanced that.
 *   - There are no queues. A question is answered at any time, and the answer is used at any later time.
 *     A question that is late, is doubled, or loses its answer only advances a clock and lowers an allowance.
 *     Both may happen at any time. Counts arrive with any delay.
 *
 * Left out: sliding windows, `at_once`, refunds, the end of a window, several limits in one request, a
 * changed limit, two limits on one counter, relays, silent peers, nodes that die, more than one join or
 * leave, `counts_as`, full tables, and the matching of an answer to its attempt and part. Nothing ties this file to the code:
 * change both together.
 *
 * Sizes, all set by scripts/lib/check/model.py
 *   NODES, LIMIT     There are free parts if LIMIT >= 2 * NODES.
 *   CLAIMS           Open at the same time, at any nodes.
 *   WAITING, COST    The most requests in a claim, and the most that each of them costs.
 *   WANT_MIN         The least that a claim wants.
 *   GOSSIP           0: no counts arrive, except those that a new node waits for.
 *   JOIN             1: the last node joins. Each node sees each other one at a time of its own.
 *   GONE             Hits of a node that has left before the join. The join may time out without them.
 *   LEAVE            1: the last node leaves, and its LEAVE message does not reach node 1.
 *   RAISE            The hits by which an operator raises the count. Each node learns it at a time of its own.
 * The rule has `when_isolated: deny`. Each BROKEN_* switch takes out one rule, and the search must then find a
 * violation.
 */

#define NONE 255
#define NEW (NODES - 1)
#define min(a, b) ((a) < (b) -> (a) : (b))
#define saturating_sub(a, b) ((a) > (b) -> (a) - (b) : 0)

#define FIRST 0
#define REPEATED 1
#define REPEATED_AS_EARLIEST 2

typedef Node {
  byte known[NODES];  /* hits by node; its own are exact */
  bool sees[NODES];   /* itself too */
  byte granted;
  bool is_closed;     /* the free part is given up */
  byte clock;         /* so many of the open claims are not after it */
  byte snapshot;      /* its hits when it saw the new node */
  bool knows_gone;
  bool knows_raise;
  bool has_swept      /* it has dropped its grants after all nodes knew of the raise */
}

typedef Claim {
  byte owner;
  byte want;
  byte waiting;
  byte cost;
  byte attempt;
  byte told[NODES]  /* ceilings; NONE while one is owed */
}

Node node[NODES];
Claim claim[CLAIMS + 1];  /* the earliest first; those after the open ones are all 0 */
byte open_count;
bool is_joining = JOIN;
bool is_raised;
bool has_left;
bool is_missed;  /* by node 1 */

/* Valid within one step. */
hidden byte i, j, k, asker, nodes_count, counted, total, free_part, wanted, room, grant, unused, keep;
hidden byte within_limit, denial_is_right, makes_progress, must_end, refusal_ends;

#define hits(n) node[n].known[n]
#define allowance(n) (free_part + node[n].granted)
#define has_joined(n) (!is_joining || n != NEW)
#define runs(n) (!has_left || n != NEW)
#ifdef BROKEN_TIMEOUT_FORGETS_COUNTS
#define has_met_all(n) (has_joined(n) && !(is_missed && n == 1))
#else
#define has_met_all(n) (has_joined(n) && !(is_missed && n == 1) && (GONE == 0 || node[n].knows_gone))
#endif
#define is_ready(n) (runs(n) && has_met_all(n))
#define all_know_raise (node[0].knows_raise && node[1].knows_raise && node[NEW].knows_raise)
#define is_settled (!is_raised || (node[0].has_swept && node[1].has_swept && node[NEW].has_swept))
#define is_proved(n, amount) (allowance(n) >= amount || nodes_count == 1)
#define has_answers(c) (claim[c].told[0] != NONE && claim[c].told[1] != NONE && claim[c].told[NEW] != NONE)
#define has_met(n) (node[n].sees[NEW] && node[NEW].sees[n] && node[NEW].known[n] >= node[n].snapshot)

/* Sets nodes_count, counted and free_part as node n sees them, and the true total. */
inline look(n) {
  nodes_count = 0;
  counted = GONE * node[n].knows_gone + RAISE * node[n].knows_raise;
  total = GONE + RAISE * is_raised;
  for (i : 0 .. NODES - 1) {
    nodes_count = nodes_count + node[n].sees[i];
    counted = counted + node[n].known[i];
    total = total + hits(i)
  }
  free_part = (node[n].knows_raise -> 0 : saturating_sub(LIMIT / 2 / (LEAVE -> NODES : nodes_count), hits(n)));
  free_part = min(free_part, saturating_sub(LIMIT / 2, counted));
  node[n].is_closed = node[n].is_closed && free_part > 0;  /* Allowances::sweep */
  free_part = (node[n].is_closed -> 0 : free_part)
}

inline admit(n, amount) {
  within_limit = total + amount <= LIMIT || !is_settled;
  assert(within_limit);
  node[n].granted = saturating_sub(node[n].granted, saturating_sub(amount, free_part));
  hits(n) = hits(n) + amount;
  look(n)
}

inline deny(amount) {
  denial_is_right = total + amount > LIMIT;
  assert(denial_is_right)
}

/* A request that needs no claim. A cost of 2 is the same as two of these. */
inline decide(n) {
  look(n);
  if
  :: counted >= LIMIT -> deny(1)
  :: counted < LIMIT && is_proved(n, 1) -> admit(n, 1)
  :: else
  fi
}

inline shrink(n) {
  if
  :: free_part <= keep -> node[n].granted = min(node[n].granted, keep - free_part)
  :: else ->
#ifndef BROKEN_FREE_PART_STAYS
    node[n].is_closed = true;
#endif
    node[n].granted = keep;
    free_part = 0
  fi
}

inline wanted_before(n, c) {
  wanted = 0;
  for (i : 0 .. CLAIMS - 1) {
#if defined(BROKEN_EARLIER_NOT_COUNTED)
#define counts(c) (i < c && claim[i].owner == claim[c].owner)
#elif defined(BROKEN_OWN_NOT_COUNTED)
#define counts(c) (i < c && claim[i].owner != claim[c].owner)
#elif defined(BROKEN_LATER_COUNTED)
#define counts(c) (i != c)
#else
#define counts(c) (i < c)
#endif
    wanted = wanted + (claim[i].owner == n && counts(c) -> claim[i].want : 0)
  }
  skip
}

inline move(from, to) {
  claim[to].owner = claim[from].owner;
  claim[to].want = claim[from].want;
  claim[to].waiting = claim[from].waiting;
  claim[to].cost = claim[from].cost;
  claim[to].attempt = claim[from].attempt;
  for (i : 0 .. NODES - 1) { claim[to].told[i] = claim[from].told[i] }
  skip
}

inline ask(n, c) {
  for (i : 0 .. NODES - 1) { claim[c].told[i] = (i != n && node[n].sees[i] -> NONE : 0) }
  skip
}

inline begin_claim(n, c) {
  j = open_count;
  do
  :: j > c -> move(j - 1, j); j--
  :: else -> break
  od;
  open_count++;
  for (i : 0 .. NODES - 1) { node[i].clock = node[i].clock + (node[i].clock > c) }
  node[n].clock = c + 1;
  claim[c].owner = n;
  claim[c].want = WANT_MIN;
  claim[c].waiting = 0;
  claim[c].cost = 1;
  claim[c].attempt = FIRST;
  ask(n, c)
}

/* Chooses what a new claim wants, and the requests in it. Without any it is a refill. */
inline fill_claim(c) {
  do
  :: claim[c].want < LIMIT -> claim[c].want++
  :: break
  od;
  do
  :: claim[c].waiting < min(WAITING, claim[c].want) -> claim[c].waiting++
  :: break
  od;
  do
  :: claim[c].waiting > 0 && claim[c].cost < min(COST, claim[c].want / claim[c].waiting) -> claim[c].cost++
  :: break
  od;
  skip
}

inline end_claim(c) {
  for (j : c .. CLAIMS - 1) { move(j + 1, j) }
  for (i : 0 .. NODES - 1) { node[i].clock = node[i].clock - (node[i].clock > c) }
  open_count--
}

inline answer(n, c) {
#ifndef BROKEN_CLOCK_STANDS
  node[n].clock = (node[n].clock > c -> node[n].clock : c + 1);
#endif
  keep = LIMIT;
#ifndef BROKEN_PEERS_KEEP
  keep = (claim[c].attempt == FIRST -> keep : 0);
#endif
#ifndef BROKEN_NEW_NODE_KEEPS
  keep = (has_joined(n) -> keep : 0);
#endif
  look(n);
  shrink(n);
  wanted_before(n, c);
  claim[c].told[n] = min(hits(n) + allowance(n) + wanted, LIMIT)  /* more leaves no room either */
}

inline try_again(n, c) {
  do
  :: claim[c].waiting == 0 -> break
  :: else ->
    look(n);
    if
    :: counted + claim[c].cost > LIMIT -> deny(claim[c].cost)
    :: counted + claim[c].cost <= LIMIT && is_proved(n, claim[c].cost) -> admit(n, claim[c].cost)
#ifdef BROKEN_CEILINGS_DENY
    :: else -> deny(claim[c].cost)
#else
    :: else -> break
#endif
    fi;
    claim[c].waiting--
  od
}

inline on_answers(c) {
  asker = claim[c].owner;
  look(asker);
  must_end = claim[c].attempt == REPEATED_AS_EARLIEST && counted == total;
  wanted_before(asker, c);
  room = saturating_sub(LIMIT, counted + allowance(asker) + wanted);
  for (i : 0 .. NODES - 1) {
    room = saturating_sub(room, saturating_sub(claim[c].told[i], node[asker].known[i]))
  }
  grant = min(claim[c].want, room);
  node[asker].granted = node[asker].granted + grant;
  try_again(asker, c);
  if
  :: claim[c].waiting == 0 -> end_claim(c)
  :: else ->
    unused = min(grant, node[asker].granted);
    node[asker].granted = node[asker].granted - unused;
    claim[c].want = min(claim[c].waiting * claim[c].cost, claim[c].want - grant + unused);
    /* With a smaller want, a request would lose its place. */
    makes_progress = !must_end && claim[c].want == claim[c].waiting * claim[c].cost;
    assert(makes_progress);
    claim[c].attempt = (c == 0 -> REPEATED_AS_EARLIEST : REPEATED);
    ask(asker, c)
  fi
}

/* Node n sees a new peer. Its claims keep their answers, and ask that peer too. */
inline on_members(n, peer) {
  node[n].sees[peer] = true;
  if
  :: GOSSIP -> node[n].snapshot = hits(n)
  :: else -> node[peer].known[n] = hits(n)
  fi;
#ifndef BROKEN_GRANTS_SURVIVE_JOIN
  node[n].granted = 0;
#endif
  for (k : 0 .. CLAIMS - 1) {
    if
    :: k < open_count && claim[k].owner == n ->
#ifndef BROKEN_NEW_PEER_NOT_ASKED
      claim[k].told[peer] = NONE;
#endif
      claim[k].attempt = min(claim[k].attempt, REPEATED)  /* that peer may begin an earlier claim */
    :: else
    fi
  }
  skip
}

/* StrictAdmission::begin_anew. The requests of its claims go into later ones. */
inline begin_anew(n) {
  node[n].granted = 0;
  k = CLAIMS;
  do
  :: k > 0 ->
    k--;
    if
    :: k < open_count && claim[k].owner == n -> end_claim(k)
    :: else
    fi
  :: else -> break
  od;
  skip
}

/* Node 0 has acknowledged all hits of the last node, and gets its LEAVE message. */
inline leave() {
  has_left = true;
  begin_anew(NEW);
  node[0].known[NEW] = hits(NEW);
  node[0].sees[NEW] = false;
  begin_anew(0)
}

inline miss() {
  is_missed = true;
  node[1].sees[NEW] = false;
  begin_anew(1)
}

/* A heartbeat of node 0 has the vacancy. Its holdings have made node 1 fetch the counts. */
inline hear_of_leave() {
  node[1].known[NEW] = node[0].known[NEW];
#ifndef BROKEN_VACANCY_IGNORED
  is_missed = false;
#endif
  refusal_ends = !is_missed;
  assert(refusal_ends)
}

inline sweep_after_raise(n) {
  node[n].has_swept = true;
#ifndef BROKEN_GRANTS_SURVIVE_RAISE
  begin_anew(n)
#endif
}

#define STEPS_WITH_PEER(n, peer) \
  :: d_step { GOSSIP && node[n].known[peer] < hits(peer) -> node[n].known[peer]++; look(n) } \
  :: d_step { !has_left && !node[n].sees[peer] -> on_members(n, peer) }

#define STEPS_WITH_CLAIM(n, c) \
  :: atomic { \
       d_step { is_ready(n) && open_count < CLAIMS && node[n].clock <= c && c <= open_count -> begin_claim(n, c) }; \
       fill_claim(c) \
     } \
  :: d_step { runs(n) && c < open_count && claim[c].told[n] == NONE && node[n].sees[claim[c].owner] -> answer(n, c) } \
  :: d_step { c < open_count && claim[c].owner == n && has_answers(c) -> on_answers(c) }

#if NODES < 2 || NODES > 3 || CLAIMS > 3
#error "expected 2 or 3 nodes and at most 3 claims"
#endif

proctype Steps(byte self) {
  do
  :: d_step { is_ready(self) -> decide(self) }
  :: d_step { look(self); keep = saturating_sub(allowance(self), 1); shrink(self) }
  :: d_step {
       !has_joined(self) && has_met(0) && has_met(1) ->
       is_joining = false; node[0].snapshot = 0; node[1].snapshot = 0
     }
#if GONE
  :: d_step { !node[self].knows_gone -> node[self].knows_gone = true }
#endif
#if LEAVE
  :: d_step { self == NEW && !has_left -> leave() }
  :: d_step { self == 1 && has_left && node[1].sees[NEW] -> miss() }
  :: d_step { self == 1 && is_missed -> hear_of_leave() }
#endif
#if RAISE
  :: d_step { !node[self].knows_raise -> is_raised = true; node[self].knows_raise = true }
  :: d_step { all_know_raise && !node[self].has_swept -> sweep_after_raise(self) }
#endif
  STEPS_WITH_PEER(self, (self + 1) % NODES)
#if NODES > 2
  STEPS_WITH_PEER(self, (self + 2) % NODES)
#endif
  STEPS_WITH_CLAIM(self, 0)
#if CLAIMS > 1
  STEPS_WITH_CLAIM(self, 1)
#endif
#if CLAIMS > 2
  STEPS_WITH_CLAIM(self, 2)
#endif
  od
}

init {
  byte n, peer;
  atomic {
    for (n : 0 .. NODES - 1) {
      for (peer : 0 .. NODES - 1) { node[n].sees[peer] = n == peer || (has_joined(n) && has_joined(peer)) }
      node[n].knows_gone = GONE > 0 && has_joined(n);
      run Steps(n)
    }
  }
}
