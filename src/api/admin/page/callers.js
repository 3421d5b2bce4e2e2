// The table of the hottest callers, by usage, hits or denials, for one rule or all.

const callersFew = 15;
const callersMany = 100;

const callerText = ({ principal, key }) => (principal === null ? `#${key}` : principal === "" ? "all callers together" : principal);

const limitText = (row) => {
  if (row.window_s === 0) return `${whole(row.limit)} at once`;
  const unit = (row.unit ?? "requests") === "requests" ? "" : ` ${row.unit}`;
  if (row.rate !== undefined) return `${amount(row.rate, row.unit)}${unit} per ${row.per} (burst ${amount(row.limit, row.unit)})`;
  const [suffix, length] = Object.entries({ w: 604_800, d: 86_400, h: 3600, m: 60, s: 1 }).find(([, each]) => row.window_s % each === 0); // as in rules
  return `${amount(row.limit, row.unit)}${unit} per ${row.per ?? row.window_s / length + suffix}`;
};

class CallersTable {
  constructor(onChange) {
    this.by = "usage";
    this.most = callersFew;
    this.onChange = onChange;
    this.choice = byId("callers-rule");
    byId("callers-by").addEventListener("click", (event) => {
      const by = event.target.dataset?.by;
      if (by !== undefined) this.rankBy(by);
    });
    this.choice.addEventListener("change", () => this.onChange());
    byId("callers-more").addEventListener("click", () => {
      this.most = this.most === callersFew ? callersMany : callersFew;
      setText(byId("callers-more"), this.most === callersFew ? `Show up to ${callersMany}` : `Show ${callersFew}`);
      this.onChange();
    });
  }

  rule() {
    return this.choice.value;
  }

  /** The query for `/v1/page`. */
  question() {
    const query = new URLSearchParams({ by: this.by, n: String(this.most) });
    if (this.rule() !== "") query.set("rule", this.rule());
    return query.toString();
  }

  rankBy(by) {
    this.by = by;
    for (const button of byId("callers-by").children) setAttribute(button, "aria-pressed", String(button.dataset.by === by));
    this.onChange();
  }

  pickRule(name) {
    this.choice.value = name;
    this.onChange();
    byId("callers-title").scrollIntoView({ block: "start" });
  }

  putRules(rules) {
    const before = this.rule();
    const names = rules.map((rule) => rule.name).sort(natural.compare);
    const options = [el("option", { value: "" }, "all"), ...names.map((name) => el("option", { value: name }, shown(name, 60)))];
    this.choice.replaceChildren(...options);
    this.choice.value = names.includes(before) ? before : "";
  }

  put(top) {
    if (top.by !== this.by || (top.rule ?? "") !== this.rule()) return; // the answer to an older query
    const rows = top.rows;
    keyed(byId("callers").tBodies[0], rows, (row) => `${row.key} ${row.window_s} ${row.window_id}`, () => this.makeRow(), (node, row) => this.updateRow(node, row));
    byId("callers-more").hidden = rows.length < callersFew;
    byId("callers").hidden = rows.length === 0;
    byId("callers-none").hidden = rows.length > 0 || (!top.complete && top.scanned === 0);
    setText(byId("callers-none"), this.by === "denied" ? "This node has denied no caller in the current windows." : "No caller has been counted in the current windows.");
    const notes = ["in the whole cluster, as known to this node, in the current windows"];
    if (!top.complete) notes.push(top.scanned === 0 ? "still loading" : `callers chosen ${duration(top.age_ms)} ago, with their present counts`);
    if (top.asking > 0) notes.push(`${counted(top.asking, "name")} requested from peers`);
    setText(byId("callers-note"), notes.join("; "));
  }

  makeRow() {
    const row = el("tr", {}, el("td", { class: "caller" }, callerButton()), el("td", {}, named("")), el("td", { class: "number" }), el("td", { class: "number" }), el("td", {}, meter()), el("td", { class: "number" }), el("td", { class: "quiet parts" }));
    return withTitles(row, byId("callers"));
  }

  updateRow(node, row) {
    const [caller, rule, used, limit, usage, denied, shares] = node.cells;
    caller.firstElementChild.put(row);
    setName(rule.firstElementChild, row.rule === null ? "unknown" : row.rule === "" ? "limit from the request" : row.rule, 40);
    setText(used, usedAmount(row.used, row.unit));
    const shrunk = row.shrunk_to < row.limit ? ` (now ${usedAmount(row.shrunk_to, row.unit)})` : "";
    setText(limit, row.limit === null ? (row.rule === null ? "–" : "not known") : limitText(row) + shrunk + (row.limit_last_seen ? " (last seen)" : ""));
    usage.firstElementChild.put(row.limit === null ? 0 : share(row.used, row.limit), row.banned_for_s > 0 ? `banned for ${duration(row.banned_for_s * 1000)}` : "");
    setText(denied, row.denied_here === 0 && row.learned_here > 0 ? `${whole(row.learned_here)} (learning)` : whole(row.denied_here));
    const words = row.shares.map((each) => `${each.node === null ? `${each.origin.slice(0, 6)}…` : shown(each.node, 24)}: ${usedAmount(each.hits, row.unit)}`);
    if (row.nodes > row.shares.length) words.push(`${whole(row.nodes - row.shares.length)} more`);
    // For `at_once`, nodes count the calls that have begun, so their numbers do not add up to the running ones.
    putParts(shares, row.window_s === 0 ? ["–"] : words);
  }
}
