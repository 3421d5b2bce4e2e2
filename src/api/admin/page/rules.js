// The table of rules: their limits, the hottest caller of each, and the source of every value.

const rulesShownMax = 100;
const pollsMissedMax = 2;

const keyText = (key) => key.replaceAll("_", " ");
const valueText = (value) => (typeof value === "boolean" ? (value ? "yes" : "no") : [value].flat().join(", "));
const byText = (keys) => (keys.length === 0 ? "all callers together" : keys.join(", "));
const networksText = (prefixes) => Object.entries(prefixes).map(([family, length]) => `${family.replace("ip", "IP")} /${length}`).join(", ");
const membersText = (members) => Object.entries(members).map(([key, value]) => `${keyText(key)} ${valueText(value)}`);

function ruleLimitText({ requests, amount, per, ...rest }) {
  if (rest.time_zone === "UTC") delete rest.time_zone;
  const details = membersText(rest).join(", ");
  return `${amount?.replace(/^\d+/, whole) ?? whole(requests)} per ${per}${details === "" ? "" : ` (${details})`}`;
}

function limitsText(limits, atOnce) {
  if (atOnce !== undefined && limits !== "unlimited") return [...limits.length > 0 ? [limitsText(limits)] : [], `${whole(atOnce)} at once`].join(", ");
  return limits === "unlimited" ? limits : limits.map(ruleLimitText).join(", ");
}

function matchText(match) {
  return Object.entries(match).map(([key, value]) => `${key}=${value}`).join(", ");
}

function effectText(effect) {
  const parts = [];
  if (effect?.denied > 0) parts.push(`${percent(effect.denied / effect.checks)} of checks, ${effect.denied_callers_percent} % of callers, for ${duration(Math.max(1000, effect.for_ms))}`);
  if (effect?.bans > 0) parts.push(`${whole(effect.bans)} banned`);
  return parts.join("; ");
}

class RulesTable {
  constructor(readRule, onPick) {
    this.readRule = readRule; // name -> promise of the rule's document
    this.onPick = onPick; // shows the callers of a rule
    this.rules = null;
    this.hottest = new Map();
    this.denials = new Map();
    this.effects = new Map(); // by rule: its current denials and bans
    this.othersAtMost = 0;
    this.hasUnnamed = false; // some counts have no name, and so no rule
    this.open = null; // name of the rule whose details are shown
    this.details = null;
    byId("rules-filter").addEventListener("input", () => this.draw());
  }

  putRules(status) {
    this.rules = status.rules;
    this.count = status.rules_count;  // more than `rules` has, if there are thousands
    this.from = status.rules_from;
    this.details = null;
    if (this.open !== null) this.load(this.open);
    byId("rules-find").hidden = this.rules.length <= 10;
    this.draw();
  }

  /** `othersAtMost`: upper bound of the usage in rules that `rows` does not contain. */
  putHottest(rows, othersAtMost, lags) {
    this.othersAtMost = othersAtMost;
    // A node with a large table finds the callers of a new window only with its next scan.
    const earlier = lags ? [...this.hottest.values()].map((row) => ({ ...row, missed: (row.missed ?? 0) + 1 })) : [];
    this.hottest = new Map([...earlier.filter(({ missed }) => missed <= pollsMissedMax), ...rows].map((row) => [row.rule, row]));
    if (this.rules !== null) this.draw();
  }

  /** `denials` is the result of denialsByRule, or null if the node did not answer. */
  putDenials(denials) {
    this.denials = denials;
    this.draw();
  }

  usage(rule) {
    const row = this.hottest.get(rule.name);
    return row === undefined || row.limit === null ? 0 : share(row.used, row.limit);
  }

  /** Text for a rule that the list of hottest callers does not contain. */
  words() {
    if (this.othersAtMost > 0) return `at most ${percent(this.othersAtMost)}`;
    return this.hasUnnamed ? "no caller with a known name" : "no caller now";
  }

  draw() {
    if (this.rules === null) return;
    const wanted = byId("rules-filter").value.trim().toLowerCase();
    const fits = (rule) => rule.name.toLowerCase().includes(wanted) || matchText(rule.match).toLowerCase().includes(wanted);
    const found = wanted === "" ? [...this.rules] : this.rules.filter(fits);
    const more = (field, a, b) => (this.effects.get(b.name)?.[field] ?? 0) - (this.effects.get(a.name)?.[field] ?? 0);
    found.sort((a, b) => more("denied", a, b) || more("bans", a, b) || this.usage(b) - this.usage(a) || natural.compare(a.name, b.name));
    const rows = [];
    for (const rule of found.slice(0, rulesShownMax)) {
      rows.push({ rule });
      if (rule.name === this.open) rows.push({ rule, detail: true });
    }
    keyed(byId("rules").tBodies[0], rows, ({ rule, detail }) => (detail ? "detail " : "rule ") + rule.name, (row) => this.makeRow(row),
      (node, row) => (row.detail ? this.updateDetail(node) : this.updateRow(node, row.rule)));
    const shownCount = Math.min(found.length, rulesShownMax);
    setText(byId("rules-note"), shownCount < this.count ? `${whole(shownCount)} of ${whole(this.count)}, sorted by denials and usage` : `${whole(this.count)}, from ${shown(this.from, 80)}`);
    byId("rules").hidden = rows.length === 0;
    byId("rules-none").hidden = rows.length > 0;
    setText(byId("rules-none"), this.rules.length === 0 ? "No rules: every request passes." : `No rule's name or match contains ${shown(wanted, 40)}.`);
  }

  makeRow({ rule, detail }) {
    if (detail) return el("tr", { class: "inline" }, el("td", { colspan: "6" }, el("dl", { class: "pairs" }), el("p", {}, el("button", { type: "button", onclick: () => this.onPick(rule.name) }, "Show its callers"))));
    const name = el("button", { type: "button", class: "name", onclick: () => this.toggle(rule.name) }, named(""));
    const bar = meter();
    return withTitles(el("tr", {}, el("td", {}, name, el("bdi", { class: "under quiet" })), el("td"), el("td", { class: "broad" }, bar), el("td", {}, el("div", { class: "now" }), el("div", { class: "parts under quiet", title: "since the start" })), el("td"), el("td", { class: "quiet from" })), byId("rules"));
  }

  updateRow(node, rule) {
    const [name, limit, bar, denied, marks, from] = node.cells;
    setName(name.querySelector("bdi"), rule.name, 60);
    setAttribute(name.firstElementChild, "aria-expanded", String(this.open === rule.name));
    setName(name.lastElementChild, [matchText(rule.match), rule.by && `by ${byText(rule.by)}`, rule.by_network && `each ${networksText(rule.by_network)}`].filter(Boolean).join("; "), 60);
    setText(limit, limitsText(rule.live_limits ?? (rule.unlimited ? "unlimited" : rule.limits), rule.at_once));
    const row = this.hottest.get(rule.name);
    bar.firstElementChild.put(this.usage(rule), row === undefined ? this.words() : row.principal === "" ? "all callers together" : row.principal);
    setText(denied.firstElementChild, effectText(this.effects.get(rule.name)));
    const reasons = this.denials?.get(rule.name)?.map(([reason, count]) => `${whole(count)} (${reason.replace("_", " ")})`);
    putParts(denied.lastElementChild, reasons ?? [this.denials === null ? "not known" : "–"]);
    const tags = [];
    if (this.usage(rule) >= 1 && !rule.learning) tags.push(["over", "at its limit"]);
    if (rule.learning) tags.push(["learning", "learning"]);
    if (rule.live_count > 0) tags.push(["live", `${counted(rule.live_count, "override")} at runtime`]);
    if (rule.overrides_count > 0) tags.push(["", `${counted(rule.overrides_count, "override")} in the file`]);
    if (rule.algorithm !== "fixed_window") tags.push(["", rule.algorithm.replace("_", " ")]);
    if (rule.admission !== "confirmed") tags.push(["", rule.admission]);
    if (rule.exact) tags.push(["", "exact"]);
    keyed(marks, tags, ([, words]) => words, ([kind, words]) => el("span", { class: `tag ${kind}` }, words), () => {});
    setText(from, shown(rule.from.replace(/^.*\//, ""), 40));
    setAttribute(from, "title", shown(rule.from, 600));
  }

  // --- details: the source of each value, for one rule at a time

  toggle(name) {
    this.open = this.open === name ? null : name;
    this.details = null;
    if (this.open !== null) this.load(name);
    this.draw();
  }

  async load(name) {
    let details;
    try {
      const found = (await this.readRule(name)).rules.find((rule) => rule.name === name);
      details = found === undefined ? [["", "This rule no longer exists."]] : this.pairsOf(found);
    } catch {
      details = [["", "The node did not answer. Close and reopen the details."]];
    }
    if (this.open !== name) return;
    this.details = details;
    this.draw();
  }

  /** Members without a form of their own are shown as they come, so that no key of a rule stays hidden. */
  pairsOf({ name, from, match, by, limits, at_once: atOnce, overrides, enforcing, ignoring, more, ...rest }) {
    const { by_network: byNetwork, ...formless } = rest;
    const pairs = [];
    const add = (key, text, source) => pairs.push([
      keyText(key).replace(/^./, (first) => first.toUpperCase()),
      shown(text, 600) + (source === undefined ? "" : ` — ${shown(source, 200)}`)]);
    add("match", matchText(match) || "every request", from);
    if (by !== undefined) add("by", byText(by));
    if (byNetwork !== undefined) add("by_network", networksText(byNetwork));
    add("limits", limitsText(limits.value, atOnce), limits.from);
    for (const [key, value] of Object.entries(formless)) {
      const isUnset = value.length === 0 || (value === false && ["exact", "quota_mode"].includes(key));
      if (!isUnset) add(key, valueText(value.value ?? value), value.from);
    }
    overrides.forEach(({ match: whom, limits: own, from: source, ...others }, at) => {
      const what = [...own === undefined ? [] : [limitsText(own)], ...membersText(others)];
      add(`override ${at + 1}`, `${shown(matchText(whom))}: ${what.join(", ")}`, source);
    });
    for (const [list, callers] of Object.entries({ enforcing, ignoring })) callers.forEach((each, at) => add(`${list} ${at + 1}`, each.who, each.from));
    for (const [list, count] of Object.entries(more ?? {})) add(`more ${list}`, whole(count));
    return pairs;
  }

  updateDetail(node) {
    putPairs(node.querySelector("dl"), this.details ?? [["", "Loading …"]]);
  }
}
