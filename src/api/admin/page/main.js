// Entry point of the status page: polls the node and passes each response to the parts of the page.

const series = new Series(chartSpansMs[0], 15_000);
const traffic = new Series(10_000, 15_000);
let stamp = null; // version of the displayed rules and settings
let pageVersion = null;
let adminPort = null;
let status = null;
let lastPage = null;
let slowPollAt = 0; // by performance.now()

function pick(key) {
  map.pick(key);
  peersTable.pick(key);
}

const map = new NeighborhoodMap(pick);
const peersTable = new PeersTable(pick);
const chart = new RateChart();
const callers = new CallersTable(() => poller.askNow());
byId("lookup-form").addEventListener("submit", lookUpTyped);
const barred = new BarredTable();
const suggestions = new Suggestions(readSuggestion);
const rules = new RulesTable((name) => readJson(`/v1/rules?${new URLSearchParams({ rule: name })}`), (name) => callers.pickRule(name));

// --- the verdict

function learningText(page) {
  if (page.advice.some(({ code }) => code === "only_learning")) return "; learning is on, so limits are not enforced";
  const count = status.rules.filter((rule) => rule.learning).length;
  return count === 0 ? "" : `; ${counted(count, "rule is", "rules are")} learning and not enforced`;
}

function verdictOf(page) {
  if (!page.ready) return ["bad", "✕", `Not ready: ${shown(page.reason, 300)}`];
  const nodes = page.cluster_known === 1 ? "a single node" : `${whole(page.cluster_size)} of ${whole(page.cluster_known)} nodes are reachable`;
  if (page.isolated && page.cluster_size > 1) return ["bad", "✕", "Isolated: this region reaches no other one"];
  if (page.isolated) return ["bad", "✕", `Isolated: this node reaches none of the ${whole(page.cluster_known - 1)} others`];
  const toDo = page.advice.filter(({ kind }) => kind === "to_do").length;
  const learning = learningText(page);
  // The headline tells of stopped nodes, and "2 of 2 nodes" would seem to deny that.
  const hasOnlyStopped = page.cluster_stopped > 0 && page.cluster_size === page.cluster_known;
  const ready = `Ready${hasOnlyStopped ? "" : `, ${nodes}`}${learning}`;
  if (page.level === "harm") return ["bad", "✕", "Callers are being harmed"];
  if (page.level === "to_do") return ["warn", "▲", `${ready}; ${toDo === 1 ? "one problem needs" : `${toDo} problems need`} attention`];
  if (learning !== "") return ["learning", "◆", ready];
  if (page.level === "unfinished") return ["learning", "◆", `${ready}; the setup is not finished`];
  if (page.advice.some(({ code }) => code === "lost_service")) return ["warn", "●", ready];
  if (page.headline) return [page.cluster_stopped > 0 ? "plain" : "good", "●", ready];
  return ["good", "●", `All well: ready, ${nodes}`];
}

function putVerdict(page) {
  const [kind, mark, words] = verdictOf(page);
  setAttribute(byId("verdict"), "data-is", kind);
  setText(byId("verdict-mark"), mark);
  setText(byId("verdict-text"), page.headline ? `${words}. ${shown(page.headline, 600)}` : words);
  const notes = page.advice.filter(({ level }) => level === "note" || level === "check");
  const problems = page.advice.filter((item) => !notes.includes(item));
  setText(byId("notes-title"), counted(notes.length, "note"));
  for (const [id, items] of [["advice", problems], ["notes", notes]]) {
    byId(id).hidden = items.length === 0;
    keyed(byId(`${id}-list`), items, ({ code }) => code, () => el("li"), (item, { text }) => setProse(item, shown(text, 600)));
  }
}

// --- one poll

async function read() {
  const page = await readJson(`/v1/page?${callers.question()}`);
  return { page, newStatus: page.stamp === stamp ? null : await readJson("/v1/status") };
}

async function readSuggestion() {
  const rule = suggestions.rule();
  if (rule !== "") suggestions.put(rule, await readJson(`/v1/suggest?${new URLSearchParams({ rule })}`).catch(() => null));
}

async function readDenials() {
  rules.putDenials(await readText("/metrics").then(denialsByRule, () => null));
}

function showAll({ page, newStatus }) {
  if (newStatus !== null) {
    status = newStatus;
    stamp = page.stamp;
    adminPort = portOf(status.listeners.admin);
    rules.putRules(status);
    callers.putRules(status.rules);
    suggestions.putRules(status.rules);
    const [key] = status.rules.flatMap((rule) => rule.by ?? Object.keys(rule.match).filter((each) => rule.match[each] === "*"));
    setAttribute(byId("lookup-caller"), "placeholder", `${shown(key ?? "key", 20)}=…`);
    putSettings(status.settings);
  }
  show(page);
  const hasOtherBans = barred.putCounts(page);
  if (newStatus === null && !hasOtherBans && performance.now() < slowPollAt) return;
  slowPollAt = performance.now() + slowPollMs;
  readSuggestion();
  readDenials();
  barred.read();
}

function portOf(listener) {
  const found = /:(\d+)$/.exec(listener);
  return found === null ? null : Number(found[1]);
}

function show(page) {
  const now = performance.now();
  pageVersion ??= page.page;
  byId("upgraded").hidden = page.page === pageVersion;
  const rate = traffic.add(now, page.node.origin, { sent: page.datagrams.sent, sent_bytes: page.datagrams.sent_bytes, received: page.datagrams.received }) ?? traffic.latest();
  const { allowed, denied, learned } = page.decisions;
  series.add(now, page.node.origin, { allowed: allowed - learned, denied, learned, reloads: page.reloads });
  document.title = `${page.ready ? "" : "✕ "}${shown(page.node.name, 60)} · Starling`;
  setName(byId("node-name"), page.node.name, 60);
  setName(byId("cluster-name"), page.node.cluster, 60);
  putVerdict(page);
  const peers = [...page.peers].sort((a, b) => natural.compare(nameOfPeer(a), nameOfPeer(b)));
  map.put({ name: page.node.name, state: page.state }, peers, adminPort);
  peersTable.put(peers, page.more_peers ?? 0, adminPort);
  setText(byId("peers-none"), status !== null && status.neighborhood.host === "" ? "None: this is a single node. Set --neighborhood-host to form a cluster." : "None yet.");
  putNodes(page.nodes ?? []);
  chart.put(withHistory(series, page));
  putVitals(page, rate);
  rules.effects = new Map(page.rule_effects.map((effect) => [effect.rule, effect]));
  rules.hasUnnamed = page.top.unnamed > 0;
  rules.putHottest(page.hottest, page.others_at_most ?? 0, page.hottest_lags);
  callers.put(page.top);
  putFacts(page, status);
  lastPage = page;
}

// --- connection to the node

function showPulse() {
  const silent = poller.silentSince !== null;
  const busy = silent && poller.problem?.status === 503;
  setAttribute(byId("pulse"), "data-is", silent ? "silent" : poller.paused ? "paused" : poller.answeredAt === null ? "connecting" : "live");
  setText(byId("pulse-text"), silent ? (busy ? "busy" : "no answer") : poller.paused ? "paused" : poller.answeredAt === null ? "connecting" : "live");
  byId("silence").hidden = !silent;
  if (!silent) return;
  const since = Math.round((performance.now() - poller.silentSince) / 1000);
  const next = Math.max(0, Math.ceil((poller.nextAt - performance.now()) / 1000));
  const refused = poller.problem?.status !== undefined ? ` (status ${poller.problem.status})` : "";
  setText(byId("silence-since"), `No answer from the node for ${duration(since * 1000).replace(/^0 ms$/, "less than 1 s")}${refused}.`);
  const before = lastPage === null ? "" : "The data below is from its last answer. ";
  setText(byId("silence-next"), before + (poller.asking ? "Retrying …" : poller.paused ? "Paused." : `Retrying in ${next} s.`));
  if (!busy) {
    setAttribute(byId("verdict"), "data-is", "bad");
    setText(byId("verdict-mark"), "✕");
    setText(byId("verdict-text"), "The node does not answer");
    byId("advice").hidden = true;
  }
}

const poller = new Poller(read, showAll, showPulse);
setUpTheme();
byId("pause").addEventListener("click", () => {
  poller.setPaused(!poller.paused);
  setText(byId("pause"), poller.paused ? "Resume" : "Pause");
});
byId("reload").addEventListener("click", () => location.reload());
setInterval(() => {
  if (!document.hidden) showPulse();
}, 1000);
poller.askNow();
