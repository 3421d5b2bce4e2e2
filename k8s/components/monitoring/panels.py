"""The contents of the Grafana dashboard: rows of panels, each with a title, a description, a unit and its queries.

generate.py lays them out and writes dashboard.json. In a query, `{}` after a metric selects the nodes that the user chose at
the top of the dashboard; `{result="denied"}` also selects by this label. [rate] is Grafana's $__rate_interval. A legend uses
labels of the query's result.
"""

NODE = "by (pod, instance)"
NODE_LEGEND = "{{pod}} {{instance}}"


def stat(title, description, unit, *queries, **more):
    return {"type": "stat", "title": title, "description": description, "unit": unit, "queries": queries, "width": 4,
            "height": 4, **more}


def graph(title, description, unit, *queries, **more):
    return {"type": "timeseries", "title": title, "description": description, "unit": unit, "queries": queries, "width": 8,
            "height": 8, **more}


def quantiles(metric, labels, legend):
    """p50, p99 and p99.9 of a histogram."""
    return [(f"histogram_quantile({share}, sum by ({', '.join(['le', *labels])}) (rate({metric}_bucket{{}}[rate])))",
             f"{name}{legend}") for share, name in ((0.5, "p50"), (0.99, "p99"), (0.999, "p99.9"))]


GREEN_RED = [("green", None), ("red", 1)]
RED_GREEN = [("red", None), ("green", 1)]
SHARES = [("green", None), ("orange", 0.2), ("red", 0.5)]

ROWS = [
    ("At a glance", [
        stat("Nodes ready", "Nodes that are ready to answer gateways. Compare this with the number of nodes that you run.", "none",
             ("sum(starling_ready{})", "ready"), ("count(starling_ready{})", "scraped"), thresholds=RED_GREEN),
        stat("Requests", "Requests per second that the whole cluster decides, allowed and denied.", "reqps",
             ("sum(rate(starling_verdicts_total{}[rate]))", "requests")),
        stat("Share denied", "Share of all requests that were over a limit.", "percentunit",
             ('sum(rate(starling_verdicts_total{result="denied"}[rate])) / sum(rate(starling_verdicts_total{}[rate]))', "denied"),
             thresholds=SHARES),
        stat("Not decided", "Requests that ended in an error instead of a decision. This should be 0; otherwise report a bug.", "short",
             ('sum(increase(starling_verdicts_total{result="failed"}[$__range]))', "failed"), thresholds=GREEN_RED),
        stat("Alerts", "Starling alerts that are firing now. k8s/README.md says what to do about each.", "none",
             ('count(ALERTS{alertname=~"Starling.*", alertstate="firing", job=~"$job", namespace=~"$namespace"}) or vector(0)',
              "firing"), thresholds=GREEN_RED),
        stat("Versions", "Versions that are running now. There should be more than one only during an upgrade.", "none",
             ("count by (version, commit, protocol) (starling_build_info{})", "{{version}} {{commit}}, protocol {{protocol}}"), text="value_and_name"),
        graph("Things to do", "Things to do that `starling status` lists on each node. `starling doctor` names the next one.", "none",
              (f"max {NODE} (starling_things_to_do{{}})", NODE_LEGEND), width=12),
        graph("Advice by code", "Nodes that report each thing to do or note. `starling nodes` shows which have something to do; "
              "docs/advice.md explains the codes.", "none",
              ("sum by (code, kind) (starling_advice{})", "{{code}} ({{kind}})"), width=12),
    ]),
    ("Decisions", [
        graph("Verdicts", "One result per request: all its limits allowed it, at least one denied it, or an error prevented the "
              "decision.", "reqps",
              ("sum by (result) (rate(starling_verdicts_total{}[rate]))", "{{result}}"), stack=True),
        graph("Verdicts per node", "Requests that each node decides. Limits also hold if gateways spread requests unevenly.", "reqps",
              (f"sum {NODE} (rate(starling_verdicts_total{{}}[rate]))", NODE_LEGEND), stack=True),
        graph("Share denied per node", "With the same mix of traffic, connected nodes deny about the same share. A node that "
              "differs may be cut off.", "percentunit",
              (f'sum {NODE} (rate(starling_verdicts_total{{result="denied"}}[rate])) / sum {NODE} (rate(starling_verdicts_total{{}}[rate]))',
               NODE_LEGEND)),
        graph("Allowed by rule", "Requests that this rule allowed. Another rule may still have denied some of them.", "reqps",
              ('sum by (domain, rule) (rate(starling_decisions_total{result="allowed", rule=~"$rule"}[rate]))', "{{domain}} {{rule}}")),
        graph("Denied by rule", "Requests over the limit of a rule, and those of all rules that began a ban. `starling top` shows the callers.",
              "reqps",
              ('sum by (domain, rule) (rate(starling_decisions_total{result="denied", rule=~"$rule"}[rate]))', "{{domain}} {{rule}}"),
              ('sum(rate(starling_bans_total{result="begun"}[rate]))', "began a ban")),
        graph("Would be denied in learning mode", "Requests over the limit of a rule in learning mode. They were not denied.", "reqps",
              ('sum by (domain, rule) (rate(starling_decisions_total{result="learning_denied", rule=~"$rule"}[rate]))',
               "{{domain}} {{rule}}")),
        graph("Share denied by rule", "Share of the requests that the rule applied to.", "percentunit",
              ('sum by (domain, rule) (rate(starling_decisions_total{result="denied", rule=~"$rule"}[rate])) '
               '/ sum by (domain, rule) (rate(starling_decisions_total{rule=~"$rule"}[rate]))', "{{domain}} {{rule}}")),
        graph("Denied by rule and node", "Requests that a rule denies on each node. Choose the rule at the top.", "reqps",
              ('sum by (pod, instance, rule) (rate(starling_decisions_total{result="denied", rule=~"$rule"}[rate]))',
               "{{rule}} " + NODE_LEGEND)),
        graph("Not enforced", "Limits not counted because the table of counters was full; requests checked against only some of their "
              "limits; requests that ended in an error; requests whose domain or keys no rule uses; requests whose X-Forwarded-For "
              "was ignored, so that all clients of a proxy share one limit. All should be 0.", "ops",
              ("sum(rate(starling_uncounted_limits_total{}[rate]))", "limits uncounted"),
              ("sum(rate(starling_truncated_decisions_total{}[rate]))", "decisions truncated"),
              ('sum(rate(starling_verdicts_total{result="failed"}[rate]))', "requests not decided"),
              ('sum(rate(starling_unmatched_requests_total{reason=~"domain|keys"}[rate]))', "requests that match no rule"),
              ("sum(rate(starling_forwarded_ignored_total{}[rate]))", "X-Forwarded-For ignored")),
        graph("Calls running", "Calls under rules with `at_once`, `expected_cost` or `lease` that hold something, by the node that "
              "permitted them.", "short",
              (f"sum {NODE} (starling_calls_open{{}})", NODE_LEGEND), stack=True),
        graph("Ends of calls", "Leases that came back, and those that never did (expired). Many that expire: a gateway does not report "
              "the ends of its calls, so callers are denied too early.", "ops",
              ("sum by (result) (rate(starling_calls_total{}[rate]))", "{{result}}")),
        graph("Costs of calls", "Calls that ended with and without a cost; those without were free. Of the known costs, estimated: "
              "guessed by the gateway; unpriced: charged the highest prices, because the rules file lacks the model.", "ops",
              ("sum by (result) (rate(starling_costs_total{}[rate]))", "{{result}}"),
              ("sum(rate(starling_estimated_costs_total{}[rate]))", "estimated"),
              ("sum(rate(starling_unpriced_costs_total{}[rate]))", "unpriced")),
        graph("Strict limits", "Requests under `admission: strict`: all, those that waited for the peers, and those that were decided "
              "without a proof.", "reqps",
              ("sum(rate(starling_strict_decisions_total{}[rate]))", "decided"),
              ("sum(rate(starling_strict_waits_total{}[rate]))", "waited"),
              ("sum by (result) (rate(starling_strict_unproved_total{}[rate]))", "unproved: {{result}}")),
        graph("Wait under strict limits", "Mean time that a waiting request spends until its decision; 0 while none waits.", "s",
              ("sum(rate(starling_strict_wait_seconds_total{}[rate])) / clamp_min(sum(rate(starling_strict_waits_total{}[rate])), 0.000001)",
               "mean")),
        graph("State of strict limits", "Requests that wait, counters with an allowance, and peers that requests no longer wait for.", "short",
              ("sum(starling_strict_waiting_requests{})", "waiting"),
              ("sum(starling_strict_allowances{})", "allowances"),
              ("max(starling_strict_silent_peers{})", "silent peers")),
    ]),
    ("Latency", [
        graph("Duration of a decision", "Time for one decision inside the node, without network and queueing. Only a sample is "
              "measured.", "s",
              *quantiles("starling_decision_duration_seconds", [], "")),
        graph("Event loop iteration, p99", "Duration of one iteration of the node's event loop. One request in a hundred may wait "
              "this long before the node reads it.", "s",
              ("histogram_quantile(0.99, sum by (le, pod, instance) (rate(starling_loop_busy_seconds_bucket{}[rate])))", NODE_LEGEND)),
        graph("Event loop busy", "Share of the time in which the event loop works. It uses one core; near 100 % requests have to "
              "wait.", "percentunit",
              (f"sum {NODE} (rate(starling_loop_busy_seconds_sum{{}}[rate]))", NODE_LEGEND), max=1),
    ]),
    ("Neighborhood", [
        graph("Live nodes, as seen by each node", "Includes the node itself. If lines differ for long, the cluster is partitioned.",
              "none",
              (f"max {NODE} (starling_nodes{{}})", NODE_LEGEND)),
        graph("Nodes missing", "Nodes that are known from DNS or earlier contact but are not alive.", "none",
              (f"max {NODE} (starling_nodes_known{{}} - starling_nodes{{}})", NODE_LEGEND)),
        graph("Ready and isolated", "Nodes that are ready to answer gateways, and nodes that reach no other node.", "none",
              ("sum(starling_ready{})", "ready"), ("sum(starling_isolated{})", "isolated")),
        graph("Peers by state", "For each state, the number of peers that nodes see in it, summed over all nodes.", "none",
              ("sum by (state) (starling_peers{})", "{{state}}"), stack=True),
        graph("Lag", "For how long counts of a peer have been missing on a node. Shows the 20 worst pairs.", "s",
              ("topk(20, starling_peer_lag_seconds{})", "{{peer}} at {{pod}} {{instance}}")),
        graph("Lag, worst peer of each node", "Callers can exceed a limit by the requests that the peer admits during this time.", "s",
              (f"max {NODE} (starling_peer_lag_seconds_max{{}})", NODE_LEGEND)),
        graph("Round trip", "Round-trip time of heartbeats between nodes; the 20 longest. The dashed line is the delay D that "
              "all nodes agree on for rules with `admission: guarded`.", "s",
              ("topk(20, starling_peer_rtt_seconds{})", "{{peer}} at {{pod}} {{instance}}"),
              ("max(starling_peer_rtt_seconds_max{})", "worst"), ("max(starling_peer_delay_seconds{})", "D, agreed"), dashed="D, agreed"),
        graph("Clock skew", "A peer's clock minus the node's clock; the 20 largest differences. Limits are inexact above a tenth "
              "of the smallest window.", "s",
              ("topk(20, abs(starling_peer_clock_skew_seconds{}))", "{{peer}} at {{pod}} {{instance}}"),
              ("max(starling_peer_clock_skew_seconds_max{})", "worst"),
              ("min(starling_window_seconds_min{}) / 10", "a tenth of the smallest window"),
              dashed="a tenth of the smallest window"),
        graph("DNS", "DNS queries for the name of the neighborhood. Errors are normal only before the first pod exists.", "ops",
              ("sum by (result) (rate(starling_dns_resolutions_total{}[rate]))", "{{result}}")),
    ]),
    ("Gossip", [
        graph("Packets", "Received packets are drawn below zero. Packets of kind delta carry counts; heartbeats carry the state of "
              "nodes; vitals carry the figures for `starling nodes`.", "pps",
              ('sum by (kind) (rate(starling_gossip_packets_total{direction="sent"}[rate]))', "{{kind}} sent"),
              ('-sum by (kind) (rate(starling_gossip_packets_total{direction="received"}[rate]))', "{{kind}} received")),
        graph("Bytes", "Received bytes are drawn below zero.", "Bps",
              ('sum by (kind) (rate(starling_gossip_bytes_total{direction="sent"}[rate]))', "{{kind}} sent"),
              ('-sum by (kind) (rate(starling_gossip_bytes_total{direction="received"}[rate]))', "{{kind}} received")),
        graph("Egress by purpose", "Bytes sent to peers, by purpose. --egress-limit applies to each node.", "Bps",
              ("sum by (purpose) (rate(starling_gossip_egress_bytes_total{}[rate]))", "{{purpose}}"), stack=True),
        graph("Held back by the egress limit", "Share of the time in which packets had to wait. Near 100 %, counts reach the peers "
              "late: raise --egress-limit.", "percentunit",
              ("max(rate(starling_gossip_egress_limited_seconds_total{}[rate]))", "worst node")),
        graph("Counter entries", "Counters sent and received in gossip packets. Divide by the packets to see how many share one.",
              "ops",
              ("sum by (direction) (rate(starling_gossip_entries_total{}[rate]))", "{{direction}}")),
        graph("Flushes", "Why counts were sent: because a limit was near (urgent), or by the periodic flush (lazy).", "ops",
              ("sum by (cause) (rate(starling_gossip_flushes_total{}[rate]))", "{{cause}}")),
        graph("Retransmissions", "Packets with counts that were sent again because no acknowledgement came: packets were lost, or a "
              "peer is slow or dead.", "ops",
              (f"sum {NODE} (rate(starling_gossip_retransmissions_total{{}}[rate]))", NODE_LEGEND)),
        graph("Packets refused", "Packets received and refused, completely or in part, by reason.", "pps",
              ("sum by (reason) (rate(starling_gossip_dropped_total{}[rate])) > 0", "{{reason}}")),
        graph("Sealed packets", "Encrypted packets that were decrypted. \"Packets refused\" shows those that were refused because "
              "of their keys.", "pps",
              ("sum(rate(starling_sealed_packets_opened_total{}[rate]))", "opened")),
        graph("Keys", "Number of keys on each node, whether unencrypted packets are accepted (1) or not (0), and reloads of the "
              "key file. Nodes differ only while new keys are being distributed.", "short",
              (f"max {NODE} (starling_keys{{}})", "keys of " + NODE_LEGEND),
              ("max(starling_plain_packets_accepted{})", "unencrypted packets accepted"),
              ("sum by (result) (increase(starling_key_reloads_total{}[rate]))", "reloads {{result}}"),
              ("min(starling_key_last_reload_successful{})", "last reload successful")),
        graph("UDP errors", "Packets that the sockets could not send or receive. Those under send_queued were only sent late; all "
              "others were lost. receive_dropped: the receive buffer was full.", "pps",
              ("sum by (socket, reason) (rate(starling_udp_errors_total{}[rate])) > 0", "{{socket}} {{reason}}")),
    ]),
    ("Counters and memory", [
        graph("Counters", "Live counters on each node: one per caller, limit and window. Connected nodes have the same.",
              "short", (f"max {NODE} (starling_counters{{}})", NODE_LEGEND), ("min(starling_counters_max{})", "maximum"),
              dashed="maximum"),
        graph("Counts on disk", "How old the newest counts in --state-dir are, and failed writes. After a stop of all nodes, longer "
              "limits go on with these counts. -1: none are written.", "s",
              (f"max {NODE} (starling_saved_counts_age_seconds{{}})", NODE_LEGEND),
              ("sum(increase(starling_saved_counts_failures_total{}[rate]))", "failed writes")),
        graph("Table used", "The fuller of counters and numbers. In a full table, each rule has only its reserve for new callers.",
              "percentunit",
              (f"max {NODE} (starling_counters_fill_ratio{{}} or starling_counters{{}} / starling_counters_max{{}})", NODE_LEGEND), max=1),
        graph("Counters expired and refused", "Expired counters were removed at the end of their window, which is normal. Refused "
              "ones found the table full.", "ops",
              ("sum(rate(starling_counters_expired_total{}[rate]))", "expired"),
              ("sum(rate(starling_counters_refused_total{}[rate]))", "refused")),
        graph("What fills the table", "The counters of the fullest rule, and the numbers of all counters: one for each node that has "
              "counted in it.", "short", ("max by (rule) (starling_counters_fullest_rule{})", "counters of {{rule}}"),
              ("max(starling_counters_numbers{})", "numbers"), ("min(starling_counters_numbers_max{})", "maximum"), dashed="maximum"),
        graph("Memory of a full table", "An estimate for each node. It grows with --max-counters, and with the nodes that count for "
              "one caller.", "bytes", ("max(starling_counters_full_bytes{})", "memory")),
        graph("Marks of ended calls", "They keep a lease from counting twice. None should be evicted.", "short",
              ("max(starling_call_marks{})", "marks"), ("sum(increase(starling_call_marks_evicted_total{}[rate]))", "evicted")),
    ]),
    ("Front ends", [
        graph("Requests by protocol and code", "Answers to gateways. 429 and OVER_LIMIT are denials, not errors.", "reqps",
              ("sum by (protocol, code) (rate(starling_requests_total{}[rate]))", "{{protocol}} {{code}}")),
        graph("Connections", "Connections that are open now.", "none",
              ("sum by (front_end, pod, instance) (starling_connections{})", "{{front_end}} " + NODE_LEGEND)),
        graph("New connections", "Many new connections mean that gateways do not reuse them. Connections are refused when the "
              "maximum number is open.",
              "ops", ("sum by (front_end) (rate(starling_connections_accepted_total{}[rate]))", "{{front_end}} accepted"),
              ("sum by (front_end) (rate(starling_connections_refused_total{}[rate]))", "{{front_end}} refused")),
        graph("Errors by reason", "Requests and connections that were refused or aborted before a decision.", "ops",
              ("sum by (front_end, reason) (rate(starling_front_end_errors_total{}[rate])) > 0", "{{front_end}} {{reason}}"), width=16),
    ]),
    ("Configuration and overrides", [
        graph("Last reload successful", "1: the rules of the file are in force. 0: the file was refused, and the old rules stay in "
              "force.", "bool",
              (f"min {NODE} (starling_config_last_reload_successful{{}})", NODE_LEGEND)),
        graph("Reloads", "Reloads of the rules, after a change of the file or by SIGHUP.", "short",
              ("sum by (result) (increase(starling_config_reloads_total{}[rate]))", "{{result}}")),
        graph("Age of the rules", "Time since the node started or last loaded a changed file.", "s",
              (f"time() - max {NODE} (starling_config_last_reload_success_timestamp_seconds{{}})", NODE_LEGEND)),
        graph("Rules", "Number of rules in force on each node, and of its peers that have other rules. The second should be 0.", "none",
              (f"max {NODE} (starling_rules{{}})", NODE_LEGEND),
              (f"max {NODE} (starling_peers_with_other_rules{{}})", "peers with other rules " + NODE_LEGEND)),
        graph("Overrides", "Overrides in force, by kind: the largest and the smallest number on any node. Both lines should be the "
              "same.", "none",
              ("max by (kind) (starling_overrides{})", "{{kind}}"), ("min by (kind) (starling_overrides{})", "{{kind}}, minimum")),
        graph("Overrides refused", "full: no space. clock: set more than a day ahead of this node's clock. flawed: invalid. "
              "unknown: of a later version.", "short",
              ("sum by (reason) (increase(starling_overrides_refused_total{}[rate]))", "{{reason}}")),
    ]),
    ("Process", [
        graph("CPU", "Cores in use. A node does its work in one thread.", "none",
              (f"sum {NODE} (rate(process_cpu_seconds_total{{}}[rate]))", NODE_LEGEND)),
        graph("Stood still", "Share of the time in which a node had work and got no CPU: a paused machine, a throttled container.",
              "percentunit", (f"sum {NODE} (rate(starling_stood_still_seconds_total{{}}[rate]))", NODE_LEGEND)),
        graph("TLS: failed handshakes", "On all ports. The log says why.", "ops",
              (f"sum {NODE} (rate(starling_tls_handshakes_failed_total{{}}[rate]))", NODE_LEGEND)),
        graph("TLS: certificate", "Time until the certificate in force expires; 0 without TLS.", "s",
              (f"min {NODE} (clamp_min(starling_tls_certificate_expiry_timestamp_seconds{{}} - time(), 0))", NODE_LEGEND)),
        graph("Memory", "Resident memory, and reserved address space (virtual).", "bytes",
              (f"max {NODE} (process_resident_memory_bytes{{}})", "resident " + NODE_LEGEND),
              (f"max {NODE} (process_virtual_memory_bytes{{}})", "virtual " + NODE_LEGEND)),
        graph("File descriptors", "Share of the file descriptors that the process may open.", "percentunit",
              (f"max {NODE} (process_open_fds{{}} / process_max_fds{{}})", NODE_LEGEND), max=1),
        graph("Uptime", "Time since the node started. A line that drops to 0 shows a restart.", "s",
              (f"time() - max {NODE} (process_start_time_seconds{{}})", NODE_LEGEND)),
        graph("Log lines", "Log lines per second, by level.", "ops",
              ("sum by (level) (rate(starling_log_lines_total{}[rate]))", "{{level}}"), stack=True),
        graph("Log lines dropped", "Lines dropped because stderr was not read fast enough, or its disk was full. The node does not wait.",
              "ops",
              (f"sum {NODE} (rate(starling_log_lines_dropped_total{{}}[rate]))", NODE_LEGEND)),
        graph("Node names", "The name and the cluster of the node at each scrape target.", "none",
              ("max by (node, cluster, pod, instance) (starling_node_info{})", "{{node}} of {{cluster}}: " + NODE_LEGEND), width=24),
    ]),
]
