"""The contents of the Grafana dashboard: rows of panels, each with a title, a description, a unit and its queries.

generate.py lays them out and writes dashboard.json. In a query, `{}` after a metric selects the nodes that the user chose at
the top of the dashboard; `{result="denied"}` also selects by this label. [rate] is Grafana's $__rate_interval. A legend uses
labels of the query's result. If it uses {{node}}, the query must keep the labels of NODE, and generate.py adds the node's name.

The first row is the first screen; the others are collapsed. A stat shows the present, and a graph shows the past.
"""

NODE = "by (pod, instance)"
NODE_LEGEND = "{{node}}"


def stat(title, description, unit, *queries, **more):
    return {"type": "stat", "title": title, "description": description, "unit": unit, "queries": queries, "width": 3,
            "height": 5, **more}


def graph(title, description, unit, *queries, **more):
    return {"type": "timeseries", "title": title, "description": description, "unit": unit, "queries": queries, "width": 12,
            "height": 8, **more}


def quantiles(metric, labels, legend):
    """p50, p99 and p99.9 of a histogram."""
    return [(f"histogram_quantile({share}, sum by ({', '.join(['le', *labels])}) (rate({metric}_bucket{{}}[rate])))",
             f"{name}{legend}") for share, name in ((0.5, "p50"), (0.99, "p99"), (0.999, "p99.9"))]


def live_rate(selector):
    """The rate at nodes that answered their last scrape. A plain rate outlives its node by the length of its range."""
    return f"rate({selector}[rate]) and on (pod, instance) starling_ready{{}}"


def total(selector):
    return f"sum({live_rate(selector)})"


def by_rule(selector):
    return f"sum by (domain, rule) ({live_rate(selector)})"


def spent(function, over, units='unit!=""'):
    """Rules are not added up, because two of them may count the same call."""
    return " - ".join(f'sum by (domain, rule, unit) ({function}(starling_{name}_total{{{units}, rule=~"$rule"}}[{over}]))'
                      for name in ("charged", "refunded"))


def callers_above(share):
    return (f'max by (domain, rule, per) (1 - rate(starling_limit_used_ratio_bucket{{le="{share}", rule=~"$rule"}}[rate]) '
            '/ ignoring (le) rate(starling_limit_used_ratio_count{rule=~"$rule"}[rate]))')


def states(title, description, legend, cases, **more):
    """A stat that shows words. `cases` are (words, colour, query); of results with the same labels, the first one wins."""
    query = " or ".join(f"({each}) * 0 + {number}" for number, (_, _, each) in enumerate(cases))
    return stat(title, description, "none", (query, legend), words=[(words, color) for words, color, _ in cases], **more)


def firing(severity):
    return (f'count by (alertname) (ALERTS{{alertname=~"Starling.*", alertstate="firing", severity="{severity}", job=~"$job", '
            'namespace=~"$namespace"})')


# Grafana gives "No data" the first colour, so that one is never green.
GREEN_RED = [("text", None), ("green", 0), ("red", 1)]
RED_GREEN = [("red", None), ("green", 1)]
SHARES = [("text", None), ("orange", 0.2), ("red", 0.5)]  # no denials may also mean that limits are off

READY = "(sum(starling_ready{}) or vector(0))"
REQUESTS = total("starling_verdicts_total{}")
RULE_LEGEND = "{{domain}} {{rule}}"
QUEUE_SECONDS = by_rule('starling_queue_wait_seconds_total{rule=~"$rule"}')
QUEUE_REQUESTS = by_rule('starling_queue_requests_total{rule=~"$rule"}')
ENFORCEMENT = [
    ("no node ready", "red", f"{READY} == 0"),
    ("learning on", "orange", 'max(starling_advice{code="only_learning"}) or min(starling_rule_learning{}) == 1'),
    ("not asked", "orange", f"{REQUESTS} == 0"),
    ("decisions fail", "red", total('starling_verdicts_total{result="failed"}') + " > 0"),
    ("table full", "red", total("starling_uncounted_limits_total{}") + " > 0"),
    ("node isolated", "red", "max(starling_isolated{}) == 1"),
    ("some match no rule", "orange", total('starling_unmatched_requests_total{reason=~"domain|keys"}') + f" > 0.01 * {REQUESTS}"),
    ("some rules learn", "orange", "max(starling_rule_learning{}) == 1"),
    ("enforced", "green", "max(starling_rule_learning{}) == 0"),
]

ROWS = [
    ("At a glance", [
        stat("Nodes ready", "Nodes that are ready to answer gateways. Compare this with the number of nodes that you run.", "none",
             (READY, "ready"), thresholds=RED_GREEN),
        stat("Nodes not ready", "Nodes that Prometheus knows, and that do not answer it or are not ready.", "none",
             (f'count(up{{job=~"starling.*"}}) - {READY}', "not ready"), thresholds=GREEN_RED),
        states("Limits", "Whether limits are enforced now, or the first reason why not. `starling doctor` says more.", "limits",
               ENFORCEMENT, empty="unknown", width=5),
        stat("Requests", "Requests per second that the whole cluster decides, allowed and denied.", "reqps", (REQUESTS, "requests")),
        stat("Share denied", "Share of all requests that were denied. Rules in learning mode deny none.", "percentunit",
             (total('starling_verdicts_total{result="denied"}') + f" / ({REQUESTS} > 0)", "denied"), thresholds=SHARES),
        states("Alerts", "Starling alerts that are firing now. k8s/runbook.md says what to do about each.", "{{alertname}}",
               [(severity, color, firing(severity)) for severity, color in (("critical", "red"), ("warning", "orange"), ("info", "blue"))],
               listed=True, empty="none", width=7),
        graph("Denied by rule", "Requests that a rule denied, and those of all rules that began a ban. `starling top` shows the callers.",
              "reqps", (by_rule('starling_decisions_total{result="denied", rule=~"$rule"}'), RULE_LEGEND),
              (total('starling_bans_total{result="begun"}'), "began a ban"), height=7),
        graph("Denied by reason", "Why each rule denies. limit: the caller has used it up. in_flight: running calls will probably use "
              "the rest. crowded: the caller has used its share of a shared limit. docs/asking.md explains all reasons.", "reqps",
              ("sum by (domain, rule, reason) (" + live_rate('starling_denials_total{rule=~"$rule"}') + ")", RULE_LEGEND + ": {{reason}}"),
              height=7),
        graph("Would be denied in learning mode", "Requests over the limit of a rule in learning mode. They were not denied. "
              "`starling top` shows the callers, and `starling suggest` what other limits would deny.", "reqps",
              (by_rule('starling_decisions_total{result="learning_denied", rule=~"$rule"}'), RULE_LEGEND), color="purple", width=9, height=7),
        stat("Spent in this time range", "Money, tokens and bytes that each rule charged, less refunds. Prometheus estimates this from "
             "its scrapes. `starling usage` has the amounts for bills, by caller.", "short",
             (spent("increase", "$__range"), RULE_LEGEND + ", {{unit}}"), listed=True, empty="no budgets", width=5, height=7),
        stat("Budgets near their end", "Callers that have used at least 80 % of a calendar budget. `starling usage` lists them.", "none",
             ('max by (domain, rule, per) (starling_budget_callers{used="0.8", rule=~"$rule"})', RULE_LEGEND + ", {{per}}"),
             thresholds=[("text", None), ("orange", 1)], listed=True, width=5, height=7),
        states("Advice now", "What `starling status` lists on any node. docs/advice.md explains the codes.", "{{code}}",
               [("to do", "orange", 'max by (code) (starling_advice{kind="to_do"})'),
                ("note", "blue", 'max by (code) (starling_advice{kind="note"})')], listed=True, empty="none", width=5, height=7),
    ]),
    ("Nodes and advice", [
        states("Node names", "The name, cluster and address of each node that answers Prometheus.", "{{node}} of {{cluster}}: {{instance}}",
               [("not ready", "red", f"max {NODE} (starling_ready{{}}) == 0"), ("ready", "green", f"max {NODE} (starling_ready{{}})")],
               listed=True, width=12, height=8),
        stat("Versions", "Versions that are running now. There should be more than one only during an upgrade.", "none",
             ("count by (version, commit, protocol) (starling_build_info{})", "{{version}} {{commit}}, protocol {{protocol}}"),
             listed=True, width=8, height=8),
        stat("Not decided", "Requests in this time range that ended in an error instead of a decision. If there are any, report a bug.",
             "short", ('sum(increase(starling_verdicts_total{result="failed"}[$__range]))', "failed"), thresholds=GREEN_RED, width=4, height=8),
        graph("Things to do", "Things to do that `starling status` lists on each node. `starling doctor` names the next one.", "none",
              (f"max {NODE} (starling_things_to_do{{}})", NODE_LEGEND)),
        graph("Advice by code", "Nodes that report each thing to do or note. `starling nodes` shows which have something to do; "
              "docs/advice.md explains the codes.", "none",
              ("sum by (code, kind) (starling_advice{})", "{{code}} ({{kind}})"), color="orange", empty="none"),
        graph("Problems and bans", "Nodes whose verdict has each problem, and banned callers. The level `harm` means that callers are "
              "harmed; see docs/incidents.md.", "none",
              ("sum by (level, code, rule) (starling_problem{})", "{{level}}: {{code}} {{rule}}"),
              ('max by (domain, rule) (starling_banned_callers{rule=~"$rule"})', RULE_LEGEND + ": banned"), empty="none"),
        graph("Callers of rules that deny", "A sample of up to 128 recent callers. A flood has few denied callers, and a bad rule has many.",
              "none", ('max by (domain, rule, result) (starling_sampled_callers{rule=~"$rule"})', RULE_LEGEND + ": {{result}}"),
              empty="none"),
    ]),
    ("Limits and budgets", [
        stat("Limit of each rule", "The limits in force, without those for single callers.", "short",
             ('max by (domain, rule, unit, per) (starling_rule_limit{rule=~"$rule"})', RULE_LEGEND + ", {{unit}} / {{per}}"),
             listed=True, width=12, height=8),
        states("Mode of each rule", "A rule that learns denies nothing. `starling learning status` shows where that is set.", RULE_LEGEND,
               [("learning", "orange", 'max by (domain, rule) (starling_rule_learning{rule=~"$rule"}) == 1'),
                ("enforced", "green", 'max by (domain, rule) (starling_rule_learning{rule=~"$rule"})')], listed=True, width=12, height=8),
        graph("Callers near the limit", "Share of the callers that had used this much of the rule's limit when a window ended. "
              "`starling suggest` helps to choose a limit.", "percentunit",
              *[(callers_above(share), RULE_LEGEND + " {{per}}: " + f"over {share:.0%}") for share in (0.5, 0.8, 0.99)], points=True),
        graph("Callers at the end of a budget", "Callers that have used at least this part of a calendar budget.", "short",
              ('max by (domain, rule, per, used) (starling_budget_callers{rule=~"$rule"})', RULE_LEGEND + " {{per}}: {{used}}"),
              ('max by (domain, rule, per) (starling_budget_unknown_callers{rule=~"$rule"} or 0 * starling_budget_callers{rule=~"$rule"})',
               RULE_LEGEND + " {{per}}: limit unknown")),
        graph("Fair shares", "The part of their limits that `shrinks_with` leaves the callers of a rule. Below 100 %, the shared bucket is "
              "less than half full. A rule with several shared buckets, such as one per model, has no line.", "percentunit",
              ('min by (domain, rule) (starling_rule_share_ratio{rule=~"$rule"})', RULE_LEGEND), empty="none"),
        graph("Money spent", "Charges less refunds per hour, in the currency of each rule.", "suffix: per hour",
              ("3600 * (" + spent("rate", "rate", 'unit!~"tokens|bytes"') + ")", RULE_LEGEND + ", {{unit}}")),
        graph("Tokens spent", "Charges less refunds.", "suffix: tokens/s", (spent("rate", "rate", 'unit="tokens"'), RULE_LEGEND)),
        graph("Bytes spent", "Charges less refunds.", "Bps", (spent("rate", "rate", 'unit="bytes"'), RULE_LEGEND)),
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
              ('sum by (domain, rule) (rate(starling_decisions_total{result="allowed", rule=~"$rule"}[rate]))', RULE_LEGEND)),
        graph("Share denied by rule", "Share of the requests that the rule applied to.", "percentunit",
              (('sum by (domain, rule) (rate(starling_decisions_total{result="denied", rule=~"$rule"}[rate])) '
               '/ sum by (domain, rule) (rate(starling_decisions_total{rule=~"$rule"}[rate]))'), RULE_LEGEND)),
        graph("Denied by rule and node", "Requests that a rule denies on each node. Choose the rule at the top.", "reqps",
              ('sum by (pod, instance, rule) (rate(starling_decisions_total{result="denied", rule=~"$rule"}[rate]))',
               "{{rule}} " + NODE_LEGEND)),
        graph("Not enforced", "Limits not counted because the table of counters was full; requests checked against only some of their "
              "limits; requests that ended in an error; requests whose domain or keys no rule uses; requests whose X-Forwarded-For "
              "was ignored, so that all clients of a proxy share one limit. All should be 0.", "suffix:/s",
              ("sum(rate(starling_uncounted_limits_total{}[rate]))", "limits uncounted"),
              ("sum(rate(starling_truncated_decisions_total{}[rate]))", "decisions truncated"),
              ('sum(rate(starling_verdicts_total{result="failed"}[rate]))', "requests not decided"),
              ('sum(rate(starling_unmatched_requests_total{reason=~"domain|keys"}[rate]))', "requests that match no rule"),
              ("sum(rate(starling_forwarded_ignored_total{}[rate]))", "X-Forwarded-For ignored")),
        graph("Calls running", "Calls under rules with `at_once`, `expected_cost` or `lease` that hold something, by the node that "
              "holds it.", "short",
              (f"sum {NODE} (starling_calls_open{{}})", NODE_LEGEND), stack=True),
        graph("Ends of calls", "Leases that came back, and those that never did (expired). Many that expire: a gateway does not report "
              "the ends of its calls, so callers are denied too early. lapsed: a gateway stopped renewing them.", "suffix: calls/s",
              ("sum by (result) (rate(starling_calls_total{}[rate]))", "{{result}}")),
        graph("Renewals of calls", "A gateway that renews sends one every 2 s for each running call that has a slot.",
              "reqps", (f"sum {NODE} (rate(starling_renewals_total{{}}[rate]))", NODE_LEGEND), stack=True, id=209),
        graph("Costs of calls", "Calls that ended with and without a cost; those without were free. Of the known costs, estimated: "
              "guessed by the gateway; unpriced: charged the highest prices, because the rules file lacks the model.", "suffix: calls/s",
              ("sum by (result) (rate(starling_costs_total{}[rate]))", "{{result}}"),
              ("sum(rate(starling_estimated_costs_total{}[rate]))", "estimated"),
              ("sum(rate(starling_unpriced_costs_total{}[rate]))", "unpriced")),
        graph("Waiting in queues", "About how many requests wait for a free slot under each rule with `queue`, at all gateways together.",
              "short", (QUEUE_SECONDS, RULE_LEGEND), empty="none has waited", id=201),
        graph("Wait in queues", "Mean wait of the requests that found no free slot. If it nears the rule's `queue`, requests are denied: "
              "add slots, or send less.", "s",
              (f"{QUEUE_SECONDS} / ({QUEUE_REQUESTS} > 0)", RULE_LEGEND), empty="none has waited", id=202),
        graph("Passed unconfirmed", "Requests that passed a default limit (`admission: confirmed`) without a proof that it had room. Only "
              "these can exceed it, and most do not. docs/accuracy.md explains the reasons.", "reqps",
              ("sum by (reason) (rate(starling_unconfirmed_total{}[rate])) > 0", "{{reason}}"), empty="none", id=205),
        graph("Nodes that confirm", "A node that does not confirm decides all default limits as under `admission: optimistic`. "
              "\"Passed unconfirmed\" says why.", "none",
              ("sum(starling_confirming{})", "confirming"), ("count(starling_confirming{})", "all"), dashed="all", id=206),
        graph("Waits for confirmation", "Requests without a strict limit that waited for a peer to confirm a default limit. Under small "
              "limits, most requests do.", "reqps",
              ("sum(rate(starling_confirmation_waits_total{}[rate]))", "waited"), id=207),
        graph("Time to confirm", "Mean wait of these requests, normally one round trip between nodes. A request waits at most a tenth of "
              "--strict-wait, 50 ms by default.", "s",
              ("sum(rate(starling_confirmation_wait_seconds_total{}[rate])) / (sum(rate(starling_confirmation_waits_total{}[rate])) > 0)",
               "mean"), empty="none has waited", id=208),
        graph("Strict limits", "Only requests with a limit under `admission: strict`: all, those that waited for the peers, and those that "
              "were decided without a proof.", "reqps",
              ("sum(rate(starling_strict_decisions_total{}[rate]))", "decided"),
              ("sum(rate(starling_strict_waits_total{}[rate]))", "waited"),
              ("sum by (result) (rate(starling_strict_unproved_total{}[rate]))", "unproved: {{result}}")),
        graph("Wait under strict limits", "Mean time that a waiting request with a strict limit spends until its decision; 0 while none "
              "waits.", "s",
              ("sum(rate(starling_strict_wait_seconds_total{}[rate])) / clamp_min(sum(rate(starling_strict_waits_total{}[rate])), 0.000001)",
               "mean")),
        graph("State of claims", "Requests with a strict limit that wait now. For default and strict limits together: counters with an "
              "allowance, and peers that requests no longer wait for.", "short",
              ("sum(starling_strict_waiting_requests{})", "strict requests waiting"),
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
              (f"sum {NODE} (rate(starling_loop_busy_seconds_sum{{}}[rate]))", NODE_LEGEND)),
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
              ("topk(20, starling_peer_lag_seconds{})", "{{peer}} at {{node}}")),
        graph("Lag, worst peer of each node", "Callers can exceed a limit by the requests that the peer admits during this time.", "s",
              (f"max {NODE} (starling_peer_lag_seconds_max{{}})", NODE_LEGEND)),
        graph("Round trip", "Round-trip time of heartbeats between nodes; the 20 longest. The dashed line is the delay D that "
              "all nodes agree on for rules with `admission: guarded`.", "s",
              ("topk(20, starling_peer_rtt_seconds{})", "{{peer}} at {{node}}"),
              ("max(starling_peer_rtt_seconds_max{})", "worst"), ("max(starling_peer_delay_seconds{})", "D, agreed"), dashed="D, agreed"),
        graph("Clock skew", "A peer's clock minus the node's clock; the 20 largest differences. Limits are inexact above a tenth "
              "of the smallest window.", "s",
              ("topk(20, abs(starling_peer_clock_skew_seconds{}))", "{{peer}} at {{node}}"),
              ("max(starling_peer_clock_skew_seconds_max{})", "worst"),
              ("min(starling_window_seconds_min{}) / 10", "a tenth of the smallest window"),
              dashed="a tenth of the smallest window"),
        graph("DNS", "DNS queries for the name of the neighborhood. Errors are normal only before the first pod exists.", "suffix: lookups/s",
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
              "suffix: counters/s",
              ("sum by (direction) (rate(starling_gossip_entries_total{}[rate]))", "{{direction}}")),
        graph("Flushes", "Why counts were sent: because a limit was near (urgent), or by the periodic flush (lazy).", "suffix: flushes/s",
              ("sum by (cause) (rate(starling_gossip_flushes_total{}[rate]))", "{{cause}}")),
        graph("Retransmissions", "Packets with counts that were sent again because no acknowledgement came: packets were lost, or a "
              "peer is slow or dead.", "pps",
              (f"sum {NODE} (rate(starling_gossip_retransmissions_total{{}}[rate]))", NODE_LEGEND)),
        graph("Packets refused", "Packets received and refused, completely or in part, by reason.", "pps",
              ("sum by (reason) (rate(starling_gossip_dropped_total{}[rate])) > 0", "{{reason}}"), empty="none"),
        graph("Sealed packets", "Encrypted packets that were decrypted. \"Packets refused\" shows those that were refused because "
              "of their keys.", "pps",
              ("sum(rate(starling_sealed_packets_opened_total{}[rate]))", "opened")),
        graph("Keys", "Number of keys on each node, whether unencrypted packets are accepted (1) or not (0), and reloads of the "
              "key file. Nodes differ only while new keys are being distributed.", "short",
              (f"max {NODE} (starling_keys{{}})", "keys of " + NODE_LEGEND),
              ("max(starling_plain_packets_accepted{})", "unencrypted packets accepted"),
              ("sum by (result) (increase(starling_key_reloads_total{}[rate]))", "reloads {{result}}"),
              ("min(starling_key_last_reload_successful{})", "last reload successful")),
        graph("UDP errors", "Packets that the sockets could not send or receive. Those under send_queued at sync were sent late; all "
              "others were lost. receive_dropped: the receive buffer was full.", "pps",
              ("sum by (socket, reason) (rate(starling_udp_errors_total{}[rate])) > 0", "{{socket}} {{reason}}"), empty="none"),
    ]),
    ("Counters and memory", [
        graph("Counters", "Live counters on each node: one per caller, limit and window. Connected nodes have the same.",
              "short", (f"max {NODE} (starling_counters{{}})", NODE_LEGEND)),
        graph("Counts on disk", "How old the newest counts in --state-dir are. After a stop of all nodes, longer limits go on with "
              "these counts.", "s", (f"max {NODE} (starling_saved_counts_age_seconds{{}} >= 0)", NODE_LEGEND), empty="none are written"),
        graph("Failed writes of counts", "Writes to --state-dir that failed. The log says why.", "short",
              (f"sum {NODE} (increase(starling_saved_counts_failures_total{{}}[rate]))", NODE_LEGEND)),
        graph("Table used", "The fuller of counters and numbers. In a full table, each rule has only its reserve for new callers.",
              "percentunit",
              (f"max {NODE} (starling_counters_fill_ratio{{}} or starling_counters{{}} / starling_counters_max{{}})", NODE_LEGEND),
              ("max(starling_counters_numbers{} / starling_counters_numbers_max{})", "numbers alone"), dashed="numbers alone"),
        graph("Counters expired and refused", "Expired counters were removed at the end of their window, which is normal. Refused "
              "ones found the table full.", "suffix: counters/s",
              ("sum(rate(starling_counters_expired_total{}[rate]))", "expired"),
              ("sum(rate(starling_counters_refused_total{}[rate]))", "refused")),
        graph("What fills the table", "The counters of the fullest rule, and the numbers of all counters: one for each node that has "
              "counted in it.", "short", ("max by (rule) (starling_counters_fullest_rule{})", "counters of {{rule}}"),
              ("max(starling_counters_numbers{})", "numbers")),
        graph("Memory of a full table", "An estimate for each node. It grows with --max-counters, and with the nodes that count for "
              "one caller.", "bytes", ("max(starling_counters_full_bytes{})", "memory")),
        graph("Room of slices used", "Slices hold the times of hits under rolling windows. Their room is as large as --max-counters. "
              "The line falls whenever a window ends, so read its peaks.", "percentunit",
              (f"max {NODE} (starling_slices_fill_ratio{{}})", NODE_LEGEND), id=203),
        graph("Slices held and refused", "None should be refused. A hit without a slice counts for up to twice its window, so callers "
              "can be denied below their limit.", "short",
              ("max(starling_slices{})", "held"), ("sum(increase(starling_slices_refused_total{}[rate]))", "refused"), id=204),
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
              "suffix: connections/s", ("sum by (front_end) (rate(starling_connections_accepted_total{}[rate]))", "{{front_end}} accepted"),
              ("sum by (front_end) (rate(starling_connections_refused_total{}[rate]))", "{{front_end}} refused")),
        graph("Errors by reason", "Requests and connections that were refused or aborted before a decision.", "suffix: errors/s",
              ("sum by (front_end, reason) (rate(starling_front_end_errors_total{}[rate])) > 0", "{{front_end}} {{reason}}"), empty="none"),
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
        graph("CPU", "Cores in use. A node does its work in one thread.", "suffix: cores",
              (f"sum {NODE} (rate(process_cpu_seconds_total{{}}[rate]))", NODE_LEGEND)),
        graph("Stood still", "Share of the time in which a node had work and got no CPU: a paused machine, a throttled container.",
              "percentunit", (f"sum {NODE} (rate(starling_stood_still_seconds_total{{}}[rate]))", NODE_LEGEND)),
        graph("TLS: failed handshakes", "On all ports. The log says why.", "suffix: handshakes/s",
              (f"sum {NODE} (rate(starling_tls_handshakes_failed_total{{}}[rate]))", NODE_LEGEND)),
        graph("TLS: certificate", "Time until the certificate in force expires.", "s",
              (f"min {NODE} (starling_tls_certificate_expiry_timestamp_seconds{{}} > 0) - time()", NODE_LEGEND), empty="no TLS"),
        graph("Memory", "Resident memory.", "bytes", (f"max {NODE} (process_resident_memory_bytes{{}})", NODE_LEGEND)),
        graph("Address space", "Virtual memory. Most of it is only reserved.", "bytes",
              (f"max {NODE} (process_virtual_memory_bytes{{}})", NODE_LEGEND)),
        graph("File descriptors", "Share of the file descriptors that the process may open.", "percentunit",
              (f"max {NODE} (process_open_fds{{}} / process_max_fds{{}})", NODE_LEGEND)),
        graph("Uptime", "Time since the node started. A line that drops to 0 shows a restart.", "s",
              (f"time() - max {NODE} (process_start_time_seconds{{}})", NODE_LEGEND)),
        graph("Log lines", "Log lines per second, by level.", "suffix: lines/s",
              ("sum by (level) (rate(starling_log_lines_total{}[rate]))", "{{level}}"), stack=True),
        graph("Log lines dropped", "Lines dropped because stderr was not read fast enough, or its disk was full. The node does not wait.",
              "suffix: lines/s",
              (f"sum {NODE} (rate(starling_log_lines_dropped_total{{}}[rate]))", NODE_LEGEND)),
    ]),
]
