// The table of banned and blocked callers. They may have no count, so the table of callers can lack them.

const barredShownMax = 50; // of each kind

const blockedText = (block) => matchText(block.match) || block.principal;
const blockedQuery = (block) => new URLSearchParams(block.match).toString() || null;
const blockEndText = (block) => (block.expires_at === null ? "without an end" : `until ${new Date(block.expires_at).toLocaleString()}`);

class BarredTable {
  constructor() {
    this.counts = { bans: 0, blocks: 0 };
    this.readsCount = 0;
  }

  /** True if the first ban has begun or the last one has ended since the last poll. */
  putCounts(page) {
    const before = this.counts;
    this.counts = { bans: page.rule_effects.reduce((sum, effect) => sum + effect.bans, 0), blocks: page.overrides.blocks };
    return (before.bans === 0) !== (this.counts.bans === 0);
  }

  async read() {
    const turn = ++this.readsCount;
    const { bans, blocks } = this.counts;
    const listOf = (count, path, member) => (count === 0 ? [] : readJson(path).then((found) => found[member], () => null));
    const lists = await Promise.all([listOf(bans, "/v1/bans?watch=true", "bans"), listOf(blocks, "/v1/overrides?kind=blocking", "overrides")]);
    if (turn === this.readsCount) this.put(...lists);
  }

  /** A list is null if the node has not sent it. */
  put(bans, blocks) {
    const rows = [
      ...(bans ?? []).slice(0, barredShownMax).map((ban) => ({ ...ban, what: "banned", end: `in ${duration(ban.ends_in_s * 1000)}`, by: "–" })),
      ...(blocks ?? []).slice(0, barredShownMax).map((block) => ({
        key: "", principal: blockedText(block), query: blockedQuery(block), rule: block.rule || "all", what: "blocked", end: blockEndText(block), by: block.set_by || "–" })),
    ];
    const table = byId("barred-table");
    const makeRow = () => withTitles(el("tr", {}, el("td", { class: "caller" }, callerButton()), el("td"), el("td", {}, named("")), el("td"), el("td", {}, named(""))), table);
    keyed(table.tBodies[0], rows, (row) => `${row.key} ${row.rule} ${row.principal}`, makeRow, ({ cells: [caller, what, rule, end, by] }, row) => {
      caller.firstElementChild.put(row);
      setText(what, row.what);
      setName(rule.firstElementChild, row.rule, 40);
      setText(end, row.end);
      setName(by.firstElementChild, row.by, 60);
    });
    table.hidden = rows.length === 0;
    byId("barred").hidden = this.counts.bans + this.counts.blocks === 0;
    setProse(byId("barred-note"), this.noteText(bans === null || blocks === null));
  }

  noteText(hasFailed) {
    const { bans, blocks } = this.counts;
    const sums = `${counted(bans, "ban")} and ${counted(blocks, "block")}`;
    if (hasFailed) return `${sums}; the node gave no list. A proxy in front of it may block /v1/bans or /v1/overrides.`;
    return Math.max(bans, blocks) > barredShownMax ? `${sums}; \`starling ban list\` and \`starling block list\` show more` : sums;
  }
}
