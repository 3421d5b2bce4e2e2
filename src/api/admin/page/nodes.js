// The table of all nodes, this one included, with what each says about itself.

const orDash = (value, format) => (value === null || value === "" ? "–" : format(value));

/** Title, class and text of each column. */
const nodeColumns = [
  ["Node", "", (node) => (node.name || node.address) + (node.self ? " (this one)" : "")],
  ["State", "", (node) => node.state + (node.ready === null ? "" : node.ready ? ", ready" : ", not ready")],
  ["To do", "", (node) => orDash(node.to_do, (codes) => codes.join(", ") || "nothing")],
  ["Version", "", (node) => orDash(node.version, String)],
  ["Rules", "", (node) => orDash(node.rules_digest, (digest) => digest.slice(0, 8))],
  ["Decisions/s", "number", (node) => orDash(node.decisions_per_s, whole)],
  ["Denied/s", "number", (node) => orDash(node.denied_per_s, whole)],
  ["Counters", "number", (node) => orDash(node.counters, whole)],
  ["Memory", "number", (node) => orDash(node.memory_bytes, bytes)],
];

function putNodes(nodes) {
  const table = byId("nodes");
  keyed(table.tHead.rows[0], nodeColumns, ([title]) => title, ([title, kind]) => el("th", { scope: "col", class: kind }, title), () => {});
  const makeRow = () => el("tr", {}, ...nodeColumns.map(([title, kind]) => el("td", { class: kind, "data-title": title }, named(""))));
  keyed(table.tBodies[0], nodes, (node) => `${node.name} ${node.address}`, makeRow, (row, node) => {
    nodeColumns.forEach(([, , textOf], i) => setName(row.cells[i].firstElementChild, textOf(node), 80));
  });
}
