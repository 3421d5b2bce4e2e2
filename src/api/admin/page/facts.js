// Facts about this node: traffic, version, counters and settings.

function putVitals(page, traffic) {
  const { from_self: _ours, ...others } = page.datagrams.dropped; // a node that is in its own list of peers receives its own packets
  const dropped = Object.values(others).reduce((sum, count) => sum + count, 0);
  const ofAll = (name) => `${whole((page.nodes ?? []).reduce((sum, node) => sum + (node[name] ?? 0), 0))}/s`;
  putPairs(byId("vitals"), [
    ["Decided by all nodes", ofAll("decisions_per_s")],
    ["Denied by all nodes", ofAll("denied_per_s")],
    ["Counters", `${whole(page.counters.used)} of ${whole(page.counters.max)}, ${percent(page.counters.fill)} full`],
    ["Gossip out", traffic === null ? "–" : `${perSecond(traffic.sent)}/s, ${bytes(traffic.sent_bytes)}/s`],
    ["Gossip in", traffic === null ? "–" : `${perSecond(traffic.received)}/s`],
    ["Datagrams dropped", whole(dropped)],
  ]);
}

function frontEndText(frontEnd) {
  const words = [frontEnd.listeners.join(", ") || "not listening", counted(frontEnd.requests, "request"), `${whole(frontEnd.open)} open`];
  if (frontEnd.refused > 0) words.push(`${whole(frontEnd.refused)} refused`);
  if (frontEnd.errors > 0) words.push(counted(frontEnd.errors, "error"));
  return words.join(", ");
}

function correctionText(each) {
  const caller = Object.entries(each.match).map(([key, value]) => `${key}=${value}`).join(", ");
  return `${shown(each.rule)}, ${shown(caller)}: ${each.amount} ${each.unit}, by ${shown(each.set_by)} on ${shown(each.set_on)}, ${shown(each.set_at)}`;
}

function putFacts(page, status) {
  const { decisions, datagrams } = page;
  const pairs = [
    ["Version", shown(page.node.version)],
    ["Uptime", duration(page.node.uptime_ms)],
    ["Origin (id of this run)", page.node.origin],
    ["Decisions", `${whole(decisions.allowed)} allowed, ${whole(decisions.denied)} denied`],
    ["Overrides", `${whole(page.overrides.used - page.overrides.blocks)} of ${whole(page.overrides.max)}${page.overrides.blocks > 0 ? `, and ${counted(page.overrides.blocks, "block")}` : ""}`],
  ];
  if (page.queues) pairs.push(["Waiting in queues", `about ${whole(page.queues.waiting)} now, ${whole(page.queues.requests)} since the start`]);
  for (const frontEnd of page.front_ends) pairs.push([`Front end ${frontEnd.name}`, frontEndText(frontEnd)]);
  for (const [words, count] of [["Limits not enforced, counter table full", decisions.uncounted], ["Too many limits, only some checked", decisions.truncated], ["Failed decisions", decisions.failed], ["Requests without a matching rule", decisions.unmatched], ["UDP socket errors", datagrams.socket_errors]])
    if (count > 0) pairs.push([words, whole(count)]);
  const reasons = Object.entries(datagrams.dropped).filter(([reason]) => reason !== "from_self").map(([reason, count]) => `${reason.replaceAll("_", " ")} ${whole(count)}`);
  if (reasons.length > 0) pairs.push(["Datagrams dropped", reasons.join(", ")]);
  for (const each of page.corrections ?? []) pairs.push(["Count set by hand", correctionText(each)]);
  if (status !== null) pairs.push(...factsOfStatus(status));
  putPairs(byId("facts"), pairs);
}

function factsOfStatus(status) {
  const { neighborhood, listeners, reloads } = status;
  const pairs = [
    ["Gossip", `counts ${listeners.sync}, heartbeats ${listeners.heartbeat}`],
    ["Neighborhood", neighborhood.host === "" ? "none: a single node" : shown(neighborhood.host.replace(/,\s*/g, ", "), 200)],
    ["Rules from", `${shown(status.rules_from, 200)}, domain ${shown(status.domain)}`],
  ];
  if (reloads.ok + reloads.failed > 0) pairs.push(["Reloads", `${whole(reloads.ok)} successful, ${whole(reloads.failed)} failed`]);
  return pairs;
}

/** Settings that differ from the default source come first. */
function putSettings(settings) {
  const rows = [...settings].sort((a, b) => (a.source === "default") - (b.source === "default") || natural.compare(a.name, b.name));
  keyed(byId("settings").querySelector("tbody"), rows, (row) => row.name, (row) => el("tr", {}, el("td", {}, el("code", {}, row.name)), el("td", {}, el("bdi")), el("td", { class: "quiet" })), (node, row) => {
    setName(node.cells[1].firstElementChild, String(row.value), 200);
    setText(node.cells[2], shown(row.source));
  });
}
