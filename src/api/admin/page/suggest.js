// The picture of `starling suggest`: what callers of one rule used in finished windows, with the limit as a line.

const largestShownMax = 5;

/** Buckets and `at_once` have no windows that end, and the node refuses to suggest for them. */
function hasWindow(rule) {
  return !rule.unlimited && rule.limits.some((limit) => limit.burst === undefined);
}

/** One row for each bar, so that its range and count stay readable on a phone. */
function histogramOf({ histogram, limit, per, most }, unit) {
  // The last bar may reach beyond a limit that no caller has passed.
  const bars = most > limit ? histogram : histogram.map((bar) => ({ ...bar, to: Math.min(bar.to, limit) }));
  const longest = Math.max(...bars.map(({ count }) => count));
  const rows = bars.map(({ from, to, count }) => {
    const bar = el("div", { class: "column", "data-is": from > limit ? "over" : to > limit ? "partly" : "fine" });
    // The few largest callers matter most, and a linear scale would hide them.
    bar.style.width = `${(100 * Math.log1p(count) / Math.log1p(longest)).toFixed(1)}%`;
    return el("li", {}, el("span", {}, (from === to ? "" : "up to ") + amount(to, unit)), el("span", {}, whole(count)), el("div", {}, bar));
  });
  const line = el("div", { class: "limit" }, el("span", {}, `limit ${amount(limit, unit)}`));
  line.style.top = `${(100 * placeAmong(bars, limit) / bars.length).toFixed(1)}%`;
  return el("div", { class: "histogram" },
    el("div", { class: "titles quiet" }, el("span", {}, `${unit} per ${per}`), el("span", {}, "callers"), el("span", {}, "(logarithmic bars)")),
    el("div", { class: "bars" }, el("ul", {}, ...rows), line));
}

function candidatesOf({ candidates, limit }, unit) {
  const cells = (tag, texts) => el("tr", {}, ...texts.map((text) => el(tag, { class: "number", scope: tag === "th" && "col" }, text)));
  return el("table", {}, el("thead", {}, cells("th", ["With a limit of", "Callers denied", `Denied ${unit}`])),
    el("tbody", {}, ...candidates.map((each) => cells("td", [(each.limit === limit ? "now: " : "") + amount(each.limit, unit), whole(each.callers), usedAmount(each.denied, unit)]))));
}

function suggestionOf(found, { unit, sliding, rolling }) {
  const title = el("h3", {}, `${amount(found.limit, unit)} ${unit} per ${found.per}`);
  if (found.samples === 0) return el("div", {}, title, el("p", { class: "empty" }, `No window with a caller has ended yet. The next figures come in ${duration(found.next_in_s * 1000)}.`));
  const notes = [`${counted(found.callers, "caller")} in ${duration(found.watched_s * 1000)}. The bars count a caller once for each window.`];
  if (found.cut_off > 0) notes.push(`An enforced limit cut the figures off ${counted(found.cut_off, "time")}, so callers may want more.`);
  if (found.limit_unknown > 0) notes.push(`Callers whose own limit this node does not know reached that of the rule ${counted(found.limit_unknown, "time")}.`);
  if (found.incomplete) notes.push("Some counters were gone before they were read, so callers are missing.");
  if (rolling) notes.push("A rolling window denies more than these fixed ones. A limit that denies nobody may have to be twice as high.");
  else if (sliding) notes.push("A sliding window may deny more than these fixed ones.");
  const figures = el("dl", { class: "quantiles" });
  putPairs(figures, [["Median", found.median], ["p99", found.p99], ["p99.9", found.p999], ["Most", found.most]].map(([name, used]) => [name, usedAmount(used, unit)]));
  const largest = found.largest.slice(0, largestShownMax).map((each) => el("tr", {}, el("td", {}, named(callerText(each), 80)), el("td", { class: "number" }, usedAmount(each.used, unit))));
  const head = el("tr", {}, el("th", { scope: "col" }, "Largest callers"), el("th", { scope: "col", class: "number" }, "Used"));
  return el("div", {}, title, el("p", { class: "quiet" }, notes.join(" ")), el("div", { class: "suggestion" },
    el("div", {}, figures, histogramOf(found, unit)),
    el("div", {}, candidatesOf(found, unit), el("table", {}, el("thead", {}, head), el("tbody", {}, ...largest)))));
}

class Suggestions {
  constructor(onChange) {
    this.picked = null; // by the reader; until then, a rule that learns is shown
    this.choice = byId("suggest-rule");
    this.choice.addEventListener("change", () => {
      this.picked = this.rule();
      this.say("Loading …");
      onChange();
    });
  }

  /** Empty if no rule has a window. */
  rule() {
    return this.choice.value;
  }

  putRules(all) {
    const rules = all.filter(hasWindow).sort((a, b) => natural.compare(a.name, b.name));
    this.choice.replaceChildren(...rules.map(({ name }) => el("option", { value: name }, shown(name, 60))));
    this.choice.value = (rules.find(({ name }) => name === this.picked) ?? rules.find(({ learning }) => learning) ?? rules[0])?.name ?? "";
    byId("suggest").hidden = rules.length === 0;
  }

  /** `answer` is null if the node gave none. */
  put(rule, answer) {
    if (rule !== this.rule()) return; // the answer to an older query
    if (answer === null) this.say("The node gave no figures for this rule.");
    else byId("suggest-limits").replaceChildren(...answer.limits.map((found) => suggestionOf(found, answer)));
  }

  say(words) {
    byId("suggest-limits").replaceChildren(el("p", { class: "empty" }, words));
  }
}
