# Written by generate.py from alerts.yaml. Edit alerts.yaml, then run generate.py.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: starling
  labels: {app.kubernetes.io/name: starling, app.kubernetes.io/component: monitoring}
spec:
  groups:
    - name: starling-nodes
      rules:
        - alert: StarlingNotScraped
          expr: absent(up{job=~"starling.*"})
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: Prometheus scrapes no Starling node
            description: >-
              No scrape target has a job name that begins with "starling", so none of the other alerts can fire. Next: Run `kubectl
              get pods -A -l app.kubernetes.io/name=starling` and, with the Prometheus Operator, `kubectl get podmonitors -A -l
              app.kubernetes.io/name=starling -o yaml`. Check the PodMonitor's selector and port name (`admin`), and the
              `podMonitorSelector` and the targets page of Prometheus.
            runbook: k8s/runbook.md#starlingnotscraped
        - alert: StarlingNoNodeReady
          expr: max by (job, namespace) (starling_ready{job=~"starling.*"} or up{job=~"starling.*"} * 0) == 0
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: No Starling node in {{ or $labels.namespace $labels.job }} is ready to answer gateways
            description: >-
              Every node is down or not ready. Requests now pass without a limit or are refused, depending on each gateway's
              configuration. Next: Run `kubectl -n {{ or $labels.namespace "NAMESPACE" }} get pods -l
              app.kubernetes.io/name=starling`, then `kubectl -n {{ or $labels.namespace "NAMESPACE" }} logs POD -c starling` for one
              of them. If it began with a new version, run `kubectl -n {{ or $labels.namespace "NAMESPACE" }} rollout undo WORKLOAD`,
              or with Helm `helm rollback RELEASE`. Read the runbook before you undo it.
            runbook: k8s/runbook.md#starlingnonodeready
        - alert: StarlingNoLongerAsked
          # At night, traffic fades, or it ends as it did the day before. A fault cuts it off. Once the busy minutes are out of sight,
          # the alert holds itself: ALERTS_FOR_STATE is the time at which it began. Below 0.02, a few requests by hand do not end it.
          # The advice no_longer_asked is not used, because a node forgets it in the very rollout that may be the cause.
          expr: >-
            sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*"}[5m])) < 0.02
            and on (job, namespace) starling_ready{job=~"starling.*"} == 1
            and on (job, namespace) (
            (sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*"}[5m] offset 5m)) > 1
            and sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*"}[5m] offset 20m)) > 1
            unless sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*"}[15m] offset 23h30m)) < 0.02)
            or time() - last_over_time(ALERTS_FOR_STATE{job=~"starling.*", alertname="StarlingNoLongerAsked"}[15m]) < 86400)
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: Gateways have stopped asking Starling in {{ or $labels.namespace $labels.job }}
            description: >-
              The nodes are ready, but requests fell from more than one a second to almost none. Gateways that cannot reach a node may
              pass all requests. The alert ends when requests return, or after a day. Next: Read the gateways' error logs. Check their
              last change, and `kubectl -n {{ or $labels.namespace "NAMESPACE" }} get networkpolicies`. If the traffic was ended on
              purpose, silence the alert.
            runbook: k8s/runbook.md#starlingnolongerasked
        - alert: StarlingNodeDown
          expr: up{job=~"starling.*"} == 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) does not answer Prometheus
            description: >-
              The admin port has not answered for 5 minutes. Next: Run `kubectl -n {{ or $labels.namespace "NAMESPACE" }} describe pod
              {{ or $labels.pod "POD" }}`. If the pod runs and is ready, check whether a NetworkPolicy blocks Prometheus from TCP port
              9090.
            runbook: k8s/runbook.md#starlingnodedown
        - alert: StarlingNodeNotReady
          expr: starling_ready{job=~"starling.*"} == 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) has not been ready for 5 minutes
            description: >-
              A node normally starts within seconds, and stops within its drain timeout. Next: `{{ with $labels.namespace }}kubectl -n
              {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status` shows what the node is waiting for.
            runbook: k8s/runbook.md#starlingnodenotready
        - alert: StarlingRestarting
          expr: changes(process_start_time_seconds{job=~"starling.*"}[30m]) > 2
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) restarted {{ $value }} times in 30 minutes
            description: >-
              More than two restarts cause this alert. Each crash loses the hits that the node had not sent to its peers yet. Next:
              Run `kubectl -n {{ or $labels.namespace "NAMESPACE" }} logs {{ or $labels.pod "POD" }} -c starling --previous`. Check
              `kubectl -n {{ or $labels.namespace "NAMESPACE" }} describe pod {{ or $labels.pod "POD" }}` for a failed liveness probe
              or OOMKilled. If OOMKilled, lower `STARLING_MAX_COUNTERS` or raise the memory limit.
            runbook: k8s/runbook.md#starlingrestarting
        - alert: StarlingVersionsMixed
          expr: count by (job, namespace) (count by (job, namespace, version, commit, protocol) (starling_build_info{job=~"starling.*"})) > 1
          for: 1h
          labels: {severity: warning}
          annotations:
            summary: "{{ $value }} versions of Starling are running in {{ or $labels.namespace $labels.job }}"
            description: >-
              An upgrade has been incomplete for an hour. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling
              -- {{ end }}starling nodes` shows the version of each node. Run `kubectl -n {{ or $labels.namespace "NAMESPACE" }}
              rollout status WORKLOAD --watch=false`. Finish the rollout, or revert it with `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} rollout undo WORKLOAD`, or with Helm `helm rollback RELEASE`. Read the runbook before you undo it.
            runbook: k8s/runbook.md#starlingversionsmixed

    # Together with StarlingNodeNotReady, these cover every check on which `starling doctor` fails.
    - name: starling-doctor
      rules:
        - alert: StarlingNeedsAttention
          # It selects by kind, so that new advice needs no new alert. Codes with an alert of their own stay in, because that alert
          # may have a higher threshold. The range bridges the pauses of a fault that comes and goes. A quiet night can cause
          # no_longer_asked, so that code is left to the next alert.
          expr: max_over_time(starling_advice{job=~"starling.*", kind="to_do", code!="no_longer_asked"}[5m]) == 1
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) reports {{ $labels.code }}
            description: >-
              The node has had something to do for 15 minutes, such as a full disk or an expiring certificate. Another alert may
              name the same cause. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling --
              {{ end }}starling status` begins with the problem and its remedy.
            runbook: k8s/runbook.md#starlingneedsattention
        - alert: StarlingSetupUnfinished
          expr: >-
            max by (job, namespace, code) (starling_problem{job=~"starling.*", level="unfinished"}
            or starling_advice{job=~"starling.*", code="no_longer_asked"})
          for: 1h
          labels: {severity: info}
          annotations:
            summary: Starling in {{ or $labels.namespace $labels.job }} has reported {{ $labels.code }} for an hour
            description: >-
              The nodes work, but a limit may not hold, or a restart may lose counts. Next: `{{ with $labels.namespace }}kubectl -n
              {{ . }} exec POD -c starling -- {{ end }}starling doctor` names the remedy. If the setup is intended, silence the alert
              for this code.
            runbook: k8s/runbook.md#starlingsetupunfinished
        - alert: StarlingNothingLimited
          # For no_gateway and no_match, which only `doctor` has.
          expr: >-
            sum by (job, namespace) (starling_verdicts_total{job=~"starling.*"})
            <= sum by (job, namespace) (starling_unmatched_requests_total{job=~"starling.*"})
            and max by (job, namespace) (starling_counters{job=~"starling.*"}) == 0
            and time() - min by (job, namespace) (process_start_time_seconds{job=~"starling.*"}) > 86400
          for: 15m
          labels: {severity: info}
          annotations:
            summary: No request has matched a rule of Starling in {{ or $labels.namespace $labels.job }}
            description: >-
              The nodes started more than a day ago. No gateway has asked them, or no rule fits its requests. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling -- {{ end }}starling doctor` tells which.
            runbook: k8s/runbook.md#starlingnothinglimited

    - name: starling-neighborhood
      rules:
        - alert: StarlingIsolated
          expr: starling_isolated{job=~"starling.*"} == 1
          for: 3m
          labels: {severity: critical}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) reaches no other node
            description: >-
              The node cannot share counts, so each rule follows its `when_isolated` setting. Next: Run
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling doctor`. Check
              DNS, and that UDP ports 4290 and 4291 are open in both directions between the pods (`kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} get networkpolicies`). `STARLING_CLUSTER` (`--cluster`) and the version must be
              the same on all nodes.
            runbook: k8s/runbook.md#starlingisolated
        - alert: StarlingPartition
          expr: >-
            min by (job, namespace) (starling_nodes{job=~"starling.*"}) < count by (job, namespace) (starling_nodes{job=~"starling.*"})
            unless on (job, namespace)
            time() - max by (job, namespace) (process_start_time_seconds{job=~"starling.*"}) < 300
            unless on (job, namespace) starling_isolated{job=~"starling.*"} == 1
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: The Starling nodes in {{ or $labels.namespace $labels.job }} do not all reach each other
            description: >-
              One node sees only {{ $value }} live node(s), including itself, but more nodes are running. Each part of the cluster
              enforces the limits separately. Next: Run `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling --
              {{ end }}starling peers` for each POD. Check the network between the nodes that do not see each other. If nodes without
              `neighborhood.host` run alone on purpose, give each of them its own scrape job.
            runbook: k8s/runbook.md#starlingpartition
        - alert: StarlingPeersLost
          expr: >-
            (starling_nodes_known{job=~"starling.*"} - starling_nodes{job=~"starling.*"} > 0)
            unless on (job, namespace, instance) starling_isolated{job=~"starling.*"} == 1
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) has not reached {{ $value }} known node(s) for 10 minutes
            description: >-
              These nodes are listed in DNS or were reached before, but are dead or do not answer. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling peers` lists
              them.
            runbook: k8s/runbook.md#starlingpeerslost
        - alert: StarlingPeersFlapping
          expr: avg_over_time(starling_peers{job=~"starling.*", state="suspect"}[10m]) > 0.2
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) repeatedly misses heartbeats of its peers
            description: >-
              On average {{ printf "%.1f" $value }} peers were in the state suspect during the last 10 minutes. Next: Run
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling peers`. If one
              peer is affected, check whether it is throttled or lacks CPU (`kubectl -n {{ or $labels.namespace "NAMESPACE" }} top pod
              -l app.kubernetes.io/name=starling`). If all are affected, the network loses packets.
            runbook: k8s/runbook.md#starlingpeersflapping
        - alert: StarlingPortBlocked
          expr: >-
            max without (code, kind) (starling_advice{job=~"starling.*", kind="to_do", code=~"sync_blocked|one_way|peer_unheard"}) == 1
            unless on (job, namespace, instance) starling_isolated{job=~"starling.*"} == 1
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: A UDP port is blocked between Starling node {{ $labels.pod }} ({{ $labels.instance }}) and a peer
            description: >-
              The peer runs, but packets get through on only one port or in only one direction. Callers can exceed their limits. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling doctor` names
              the peer and the port. Open UDP 4290 and 4291 in both directions: check `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} get networkpolicies`, the service mesh and the firewalls.
            runbook: k8s/runbook.md#starlingportblocked
        - alert: StarlingCountsLate
          expr: starling_peer_lag_seconds_max{job=~"starling.*"} > 2
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) is {{ $value | humanizeDuration }} behind a peer's counts
            description: >-
              Heartbeats arrive but counts do not, so callers can exceed their limits. Next: `{{ with $labels.namespace }}kubectl -n
              {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling peers -o wide` shows the peer. Check UDP port 4290
              between the two nodes, and whether gossip traffic reaches `--egress-limit`.
            runbook: k8s/runbook.md#starlingcountslate
        - alert: StarlingClockSkew
          expr: starling_peer_clock_skew_seconds_max{job=~"starling.*"} > starling_window_seconds_min{job=~"starling.*"} / 10
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: The clock of Starling node {{ $labels.pod }} ({{ $labels.instance }}) differs from a peer's by {{ $value | humanizeDuration }}
            description: >-
              This is more than a tenth of the smallest window of the rules, so limits are inexact. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling peers -o wide`
              shows the peer, and `kubectl -n {{ or $labels.namespace "NAMESPACE" }} get pods -l app.kubernetes.io/name=starling -o
              wide` the machines. Check time synchronisation on both: run `chronyc tracking` on the machine, not in the pod.
            runbook: k8s/runbook.md#starlingclockskew
        - alert: StarlingDnsFailing
          expr: >-
            rate(starling_dns_resolutions_total{job=~"starling.*", result="error"}[5m]) > 0
            unless on (job, namespace, instance) rate(starling_dns_resolutions_total{job=~"starling.*", result="ok"}[5m]) > 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) cannot resolve the DNS name of its peers
            description: >-
              No DNS query has succeeded for at least 5 minutes. The node keeps the peers that it knows, but finds no new ones. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status` shows
              the answer from DNS. Check that the headless Service has `publishNotReadyAddresses`, and that egress to port 53 is open
              for UDP and TCP.
            runbook: k8s/runbook.md#starlingdnsfailing

    - name: starling-gossip
      rules:
        - alert: StarlingWrongCluster
          expr: rate(starling_gossip_dropped_total{job=~"starling.*", reason="wrong_cluster"}[5m]) > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) receives packets from nodes with another --cluster name
            description: >-
              Either two clusters share a DNS name, or nodes of one cluster have different names and do not share limits. Next: Run
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status`, then
              compare `STARLING_CLUSTER` of the pods.
            runbook: k8s/runbook.md#starlingwrongcluster
        - alert: StarlingKeysDiffer
          expr: >-
            sum without (reason) (rate(starling_gossip_dropped_total{job=~"starling.*", reason=~"sealed|not_sealed|unknown_key|bad_seal"}[5m])) > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) refuses gossip packets because of their keys
            description: >-
              Nodes that do not have each other's keys do not share limits. Forged packets are another possible cause. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status` shows
              where the packets come from and which key is missing. Check the Secret, and whether a step of a change of keys missed
              some pods (k8s/changes.md#change-keys).
            runbook: k8s/runbook.md#starlingkeysdiffer
        - alert: StarlingWrongProtocol
          expr: rate(starling_gossip_dropped_total{job=~"starling.*", reason="wrong_protocol"}[5m]) > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) receives packets of an incompatible protocol version
            description: >-
              Old and new nodes do not share limits. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling --
              {{ end }}starling status` says whether to finish the rollout or to undo it.
            runbook: k8s/runbook.md#starlingwrongprotocol
        - alert: StarlingBadPackets
          expr: >-
            sum without (reason) (rate(starling_gossip_dropped_total{job=~"starling.*",
            reason=~"too_short|too_long|bad_magic|unknown_kind|wrong_port|malformed|bad_field"}[5m])) > 0.1
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) receives invalid packets
            description: >-
              {{ printf "%.1f" $value }} packets/s are invalid. Either another program sends to UDP port 4290 or 4291, or nodes run
              different versions. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling --
              {{ end }}starling status -o json` shows the reasons (`datagrams.dropped`). Allow only the nodes to send to these two
              ports.
            runbook: k8s/runbook.md#starlingbadpackets
        - alert: StarlingGossipLoss
          expr: >-
            rate(starling_gossip_retransmissions_total{job=~"starling.*"}[5m]) > 1
            and on (job, namespace, instance)
            rate(starling_gossip_retransmissions_total{job=~"starling.*"}[5m])
            > 0.2 * sum without (direction, kind) (rate(starling_gossip_packets_total{job=~"starling.*", direction="sent", kind="delta"}[5m]))
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) sends more than a fifth of its counts again
            description: >-
              Counts arrive late, so callers can exceed their limits. Next: Check for UDP loss on the network, and for peers without
              enough CPU (`kubectl -n {{ or $labels.namespace "NAMESPACE" }} top pod -l app.kubernetes.io/name=starling`).
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling nodes` shows
              which nodes report `packet_loss`, or `receive_dropped` for a full receive buffer.
            runbook: k8s/runbook.md#starlinggossiploss
        - alert: StarlingUdpErrors
          expr: >-
            sum without (reason) (rate(starling_udp_errors_total{job=~"starling.*",
            reason=~"send_dropped|send_failed|receive_dropped|receive_failed|truncated"}[5m])) > 0.1
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: The {{ $labels.socket }} socket of Starling node {{ $labels.pod }} ({{ $labels.instance }}) loses packets
            description: >-
              {{ printf "%.1f" $value }} packets/s could not be sent or received. Next: `{{ with $labels.namespace }}kubectl -n
              {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status -o json` shows the reason (`datagrams.socket`).
              For `send_failed`, check routes and firewalls. For `send_dropped`, the send buffer is full; raise `net.core.wmem_default`.
              For `receive_dropped`, the receive buffer is full; give the node more CPU, or raise `net.core.rmem_max` and restart the
              node.
            runbook: k8s/runbook.md#starlingudperrors

    - name: starling-limits
      rules:
        - alert: StarlingLimitsUncounted
          expr: rate(starling_uncounted_limits_total{job=~"starling.*"}[5m]) > 0
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) does not enforce all limits because its table of counters is full
            description: >-
              {{ printf "%.1f" $value }} limits/s are not counted, and follow `when_full`. The rule that takes the most is
              `{{ printf "starling_counters_fullest_rule{instance='%s'} or on () vector(0)" $labels.instance | query | first | label "rule" }}`.
              Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status`
              tells what a larger table takes. If the callers are real, raise `STARLING_MAX_COUNTERS` and the memory limit. If not,
              limit them by their address too.
            runbook: k8s/runbook.md#starlinglimitsuncounted
        - alert: StarlingCountersAlmostFull
          expr: starling_counters_fill_ratio{job=~"starling.*"} > 0.85
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: The table of counters of Starling node {{ $labels.pod }} ({{ $labels.instance }}) is {{ $value | humanizePercentage }} full
            description: >-
              In a full table, each rule has only its reserve for new callers. The rule that takes the most is
              `{{ printf "starling_counters_fullest_rule{instance='%s'} or on () vector(0)" $labels.instance | query | first | label "rule" }}`.
              Next: Shorten its windows, or raise `STARLING_MAX_COUNTERS` and the memory limit on all nodes. Twice the counters take about
              {{ printf "2 * starling_counters_full_bytes{instance='%s'} or on () vector(NaN)" $labels.instance | query | first | value | humanize1024 }}B
              on each.
            runbook: k8s/runbook.md#starlingcountersalmostfull
        - alert: StarlingCountersRefused
          expr: >-
            rate(starling_counters_refused_total{job=~"starling.*"}[5m]) > 0
            unless on (job, namespace, instance) rate(starling_uncounted_limits_total{job=~"starling.*"}[5m]) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) has no space for counters of its peers
            description: >-
              The node drops {{ printf "%.1f" $value }} counters/s that its peers send, so callers can exceed their limits. Next: Set
              the same `STARLING_MAX_COUNTERS` on all nodes, and raise it.
            runbook: k8s/runbook.md#starlingcountersrefused
        - alert: StarlingSlicesAlmostFull
          # The room empties by half whenever a window ends, so the peaks count. Scrapes can miss every peak, but no refusal.
          expr: >-
            max_over_time(starling_slices_fill_ratio{job=~"starling.*"}[15m]) > 0.85
            or increase(starling_slices_refused_total{job=~"starling.*"}[15m]) > 0
          for: 20m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) is running out of room for the slices of rolling windows
            description: >-
              The room was more than 85% full, or has refused slices. A hit without a slice counts for up to twice `per`, so callers can
              be denied below their limit. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling --
              {{ end }}starling status` names the rule that takes the most. If its callers are real, raise `STARLING_MAX_COUNTERS` and
              the memory limit on all nodes (docs/sizing.md). If they are invented, limit them by their address too.
            runbook: k8s/runbook.md#starlingslicesalmostfull
        - alert: StarlingDecisionsTruncated
          expr: rate(starling_truncated_decisions_total{job=~"starling.*"}[10m]) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) checks requests against only some of their limits
            description: >-
              More limits apply to these requests than a node checks for one request. Next: Run `{{ with $labels.namespace }}kubectl
              -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling rules`. Let fewer rules match one request, or let
              gateways send fewer descriptors.
            runbook: k8s/runbook.md#starlingdecisionstruncated
        - alert: StarlingRequestsUnmatched
          expr: >-
            sum by (job, namespace) (rate(starling_unmatched_requests_total{job=~"starling.*", reason=~"domain|keys"}[5m]))
            / sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*"}[5m])) > 0.01
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "{{ $value | humanizePercentage }} of the requests in {{ or $labels.namespace $labels.job }} match no rule and pass without a limit"
            description: >-
              More than 1% of the requests have a domain or keys that no rule uses. Next: `{{ with $labels.namespace }}kubectl -n
              {{ . }} exec POD -c starling -- {{ end }}starling status` lists the keys that gateways send and the keys that rules use.
              Correct the gateway's keys, `STARLING_ATTRIBUTES` or the rules' `match`. If these requests should pass, add a rule with
              `unlimited: true` that matches them; this also ends the alert.
            runbook: k8s/runbook.md#starlingrequestsunmatched
        - alert: StarlingDecisionsFailing
          expr: >-
            sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*", result="failed"}[5m]))
            / sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*"}[5m])) > 0.01
          for: 3m
          labels: {severity: critical}
          annotations:
            summary: "{{ $value | humanizePercentage }} of the requests in {{ or $labels.namespace $labels.job }} end in an error instead of a decision"
            description: >-
              More than 1% fail. Gateways pass or refuse these requests, depending on their configuration. Next: `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} logs -l app.kubernetes.io/name=starling -c starling --since=10m --tail=-1
              --prefix` shows the reason. If the errors began with a new version, run `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} rollout undo WORKLOAD`, or with Helm `helm rollback RELEASE`.
              Read the runbook before you undo it. Report the error as a bug.
            runbook: k8s/runbook.md#starlingdecisionsfailing
        - alert: StarlingDecisionFailed
          expr: increase(starling_verdicts_total{job=~"starling.*", result="failed"}[15m]) > 0
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) could not decide some requests
            description: >-
              At least one request ended in an error. This should never happen. Next: `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} logs {{ or $labels.pod "POD" }} -c starling --since=30m` shows the reason. Report
              it as a bug.
            runbook: k8s/runbook.md#starlingdecisionfailed
        - alert: StarlingDenialsSurge
          # The first part is the nodes' verdict. The second is a flood that the rule stops.
          expr: >-
            max by (job, namespace, rule, level) (starling_problem{job=~"starling.*", level="harm"})
            or on (job, namespace, rule)
            (sum by (job, namespace, domain, rule) (rate(starling_decisions_total{job=~"starling.*", result="denied"}[10m])) > 10
            and sum by (job, namespace, domain, rule) (rate(starling_decisions_total{job=~"starling.*", result="denied"}[10m]))
            > 0.5 * sum by (job, namespace, domain, rule) (rate(starling_decisions_total{job=~"starling.*"}[10m])))
            unless sum by (job, namespace, domain, rule) (rate(starling_decisions_total{job=~"starling.*", result="denied"}[10m]))
            < 3 * sum by (job, namespace, domain, rule) (rate(starling_decisions_total{job=~"starling.*", result="denied"}[10m] offset 1h))
          for: 2m
          labels: {severity: "{{ if $labels.level }}critical{{ else }}info{{ end }}"}
          annotations:
            summary: "Rule {{ $labels.rule }} {{ if $labels.level }}harms many callers{{ else }}denies far more requests than an hour ago{{ end }}"
            description: >-
              The alert is critical if denials have jumped after an edit, or if the rule denies many callers and allowed requests have
              fallen by half. A flood that the rule stops needs no action. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling -- {{ end }}starling doctor` has the figures, and
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling -- {{ end }}starling top` shows the callers.
              docs/incidents.md says how to tell an attack from an outage.
            runbook: k8s/runbook.md#starlingdenialssurge
        - alert: StarlingServiceLost
          # The nodes' measure, over the whole cluster and across restarts. Fewer than 0.2 checks a second can halve by chance.
          expr: >-
            sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*", result="allowed"}[10m] offset 20m)) > 0.2
            > 2 * sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*", result="allowed"}[5m]))
            < 2 * (sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*", result="denied"}[5m]))
            - sum by (job, namespace) (rate(starling_verdicts_total{job=~"starling.*", result="denied"}[10m] offset 20m)))
          for: 2m
          labels: {severity: warning}
          annotations:
            summary: Denials have replaced more than half of the allowed requests in {{ or $labels.namespace $labels.job }}
            description: >-
              Customers may be locked out. The alert compares with 20 to 30 minutes ago, so it ends by itself, even if the outage does
              not. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling -- {{ end }}starling doctor` names the
              rule, and docs/incidents.md has the usual causes.
            runbook: k8s/runbook.md#starlingservicelost
        - alert: StarlingBudgetsNearEnd
          # Each node counts the callers of the whole cluster.
          expr: max by (job, namespace, domain, rule, per) (starling_budget_callers{job=~"starling.*", used="0.8"}) > 0
          for: 5m
          labels: {severity: info}
          annotations:
            summary: "{{ $value }} caller(s) of rule {{ $labels.rule }} have used at least 80% of their budget for the {{ $labels.per }}"
            description: >-
              At 100%, an enforced rule denies them until the period ends. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec
              POD -c starling -- {{ end }}starling usage --rule '{{ $labels.rule }}' --above 80%` names them. Tell them, or raise their
              limits (docs/overrides.md).
            runbook: k8s/runbook.md#starlingbudgetsnearend
        - alert: StarlingLearningWouldDeny
          expr: sum by (job, namespace, domain, rule) (rate(starling_decisions_total{job=~"starling.*", result="learning_denied"}[15m])) > 0
          for: 15m
          labels: {severity: info}
          annotations:
            summary: Rule {{ $labels.rule }} is in learning mode and would deny {{ printf "%.1f" $value }} requests/s
            description: >-
              The rule does not deny requests yet. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling --
              {{ end }}starling top` shows the callers that are over the limit, and `{{ with $labels.namespace }}kubectl -n {{ . }}
              exec POD -c starling -- {{ end }}starling suggest --rule '{{ $labels.rule }}'` what other limits would deny. Raise the
              limit, or enforce the rule (`learning: false` in the rules file).
            runbook: k8s/runbook.md#starlinglearningwoulddeny
        - alert: StarlingLearningLeftOn
          expr: max by (job, namespace) (starling_overrides{job=~"starling.*", kind="learning"}) > 0
          for: 24h
          labels: {severity: info}
          annotations:
            summary: An override has kept learning mode set in {{ or $labels.namespace $labels.job }} for more than a day
            description: >-
              Such overrides are for emergencies; permanent settings belong in the rules file. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling -- {{ end }}starling override list` shows who set
              it and when. If it is for all rules, `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling --
              {{ end }}starling learning clear` removes it. If it is for one, run `{{ with $labels.namespace }}kubectl -n {{ . }} exec
              POD -c starling -- {{ end }}starling learning clear --rule 'RULE'`.
            runbook: k8s/runbook.md#starlinglearninglefton

    - name: starling-configuration
      rules:
        - alert: StarlingReloadRefused
          expr: starling_config_last_reload_successful{job=~"starling.*"} == 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) refused its changed rules and keeps the old ones
            description: >-
              The node cannot start with the refused rules, so its next restart will fail. Next: `{{ with $labels.namespace }}kubectl
              -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status` shows the file, line and column. Fix the
              file, and run `starling config validate FILE` on your copy before the next apply.
            runbook: k8s/runbook.md#starlingreloadrefused
        - alert: StarlingKeyFileRefused
          expr: starling_key_last_reload_successful{job=~"starling.*"} == 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) refused its changed key file and keeps the old keys
            description: >-
              The old keys stay in force only until a restart. The node loses contact with its peers when they remove the old keys.
              Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status`
              shows the line and what was expected. Check the Secret, its `defaultMode` and the pod's `fsGroup`.
            runbook: k8s/runbook.md#starlingkeyfilerefused
        - alert: StarlingRulesDiffer
          expr: >-
            (max by (job, namespace) (starling_peers_with_other_rules{job=~"starling.*"}) > 0
            or max by (job, namespace) (starling_rules{job=~"starling.*"}) - min by (job, namespace) (starling_rules{job=~"starling.*"}) > 0)
            unless on (job, namespace)
            time() - max by (job, namespace) (process_start_time_seconds{job=~"starling.*"}) < 300
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: The Starling nodes in {{ or $labels.namespace $labels.job }} have different rules
            description: >-
              The rules have differed for 15 minutes. A caller may get the whole limit from each part of the cluster. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling -- {{ end }}starling peers` lists the nodes whose
              rules differ from those of POD. `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling --
              {{ end }}starling nodes` shows the rules digest of each. Give all nodes the same file. A ConfigMap that is mounted by
              `subPath` is never updated. If a node refused the file, StarlingReloadRefused fires too.
            runbook: k8s/runbook.md#starlingrulesdiffer
        - alert: StarlingOverridesDiffer
          expr: >-
            max by (job, namespace, kind) (starling_overrides{job=~"starling.*"}) - min by (job, namespace, kind) (starling_overrides{job=~"starling.*"}) > 0
            unless on (job, namespace)
            time() - max by (job, namespace) (process_start_time_seconds{job=~"starling.*"}) < 300
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: The Starling nodes in {{ or $labels.namespace $labels.job }} have different overrides ({{ $labels.kind }})
            description: >-
              Overrides normally reach all live nodes within seconds. Next: Run `{{ with $labels.namespace }}kubectl -n {{ . }} exec
              POD -c starling -- {{ end }}starling override list` for each POD. A node that lacks some of them is disconnected, has no
              space for more, or has a wrong clock; `{{ with $labels.namespace }}kubectl -n {{ . }} exec POD -c starling --
              {{ end }}starling status` says which.
            runbook: k8s/runbook.md#starlingoverridesdiffer
        - alert: StarlingOverridesRefused
          expr: increase(starling_overrides_refused_total{job=~"starling.*"}[15m]) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) refused overrides, reason {{ $labels.reason }}
            description: >-
              These overrides have no effect on this node. Next: `{{ with $labels.namespace }}kubectl -n {{ . }} exec
              {{ $labels.pod }} -c starling -- {{ end }}starling status` says what to do. For `full` (no space), delete some
              overrides. For `clock`, synchronise the clocks. For `flawed` (invalid) or `unknown`, run the same version on all nodes.
            runbook: k8s/runbook.md#starlingoverridesrefused

    - name: starling-front-ends
      rules:
        - alert: StarlingConnectionsRefused
          expr: >-
            sum without (reason) (rate(starling_connections_refused_total{job=~"starling.*"}[5m])) > 0
            or sum without (reason) (rate(starling_front_end_errors_total{job=~"starling.*", reason="accept_failed"}[5m])) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) refuses {{ $labels.front_end }} connections
            description: >-
              The node has as many connections open as its memory or its file descriptors allow. It closes old ones for new ones. Next:
              Read at the start of the node's log which of the two sets the maximum. Raise the memory limit, or `LimitNOFILE` of the service
              or the container runtime. Or run gateways with fewer workers, because each has its own connections.
            runbook: k8s/runbook.md#starlingconnectionsrefused
        - alert: StarlingRequestsFailing
          expr: >-
            sum by (job, namespace, protocol) (rate(starling_requests_total{job=~"starling.*", code=~"5..|UNKNOWN|INTERNAL|UNAVAILABLE|RESOURCE_EXHAUSTED"}[5m]))
            / sum by (job, namespace, protocol) (rate(starling_requests_total{job=~"starling.*"}[5m])) > 0.01
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "{{ $value | humanizePercentage }} of the {{ $labels.protocol }} requests in {{ or $labels.namespace $labels.job }} fail"
            description: >-
              For more than 1% of the requests, gateways receive an error instead of a decision. Next: Run `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} logs -l app.kubernetes.io/name=starling -c starling --since=10m --tail=-1
              --prefix`, and see the codes in the dashboard's row "Front ends".
            runbook: k8s/runbook.md#starlingrequestsfailing
        - alert: StarlingRequestsMalformed
          expr: >-
            sum by (job, namespace, protocol) (rate(starling_requests_total{job=~"starling.*", code=~"400|404|405|413|414|415|431|501|505|INVALID_ARGUMENT|UNIMPLEMENTED"}[5m]))
            > 0.05 * sum by (job, namespace, protocol) (rate(starling_requests_total{job=~"starling.*"}[5m])) > 0.1
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: A gateway sends malformed {{ $labels.protocol }} requests to Starling in {{ or $labels.namespace $labels.job }}
            description: >-
              {{ printf "%.1f" $value }} requests/s are refused as malformed, so no limit is enforced for them. Next: Run `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} port-forward POD 8080` for any POD. In another terminal, send the gateway's
              request and read the answer. A correct request is `curl -i 'http://127.0.0.1:8080/v1/check?principal=test'`. Compare the
              gateway's configuration with the examples in scripts/gateways.
            runbook: k8s/runbook.md#starlingrequestsmalformed

    - name: starling-process
      rules:
        - alert: StarlingLoopSaturated
          expr: rate(starling_loop_busy_seconds_sum{job=~"starling.*"}[5m]) > 0.9
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: The event loop of Starling node {{ $labels.pod }} ({{ $labels.instance }}) is busy {{ $value | humanizePercentage }} of the time
            description: >-
              A node has one thread for requests, so it uses one core. Above 90%, answers and gossip are delayed. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling nodes` shows the
              decisions per second of each node. Below ten nodes, add nodes with `kubectl -n {{ or $labels.namespace "NAMESPACE" }}
              scale WORKLOAD --replicas=COUNT` (a DaemonSet needs more machines instead). With Helm, upgrade with a higher value
              `replicas` instead: Helm 4 refuses to upgrade what was scaled by hand. Spread the gateways' connections evenly, and set
              no CPU limit below one core (throttling). Beyond ten, more nodes help little: split the callers over several clusters
              (docs/sizing.md).
            runbook: k8s/runbook.md#starlingloopsaturated
        - alert: StarlingLoopStalls
          expr: >-
            histogram_quantile(0.99, sum by (job, namespace, pod, instance, le) (rate(starling_loop_busy_seconds_bucket{job=~"starling.*"}[5m]))) > 0.05
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: The event loop of Starling node {{ $labels.pod }} ({{ $labels.instance }}) blocks for {{ $value | humanizeDuration }}
            description: >-
              One loop iteration in a hundred takes at least that long, which is over 50 ms. All requests wait meanwhile. Next: Run
              `kubectl -n {{ or $labels.namespace "NAMESPACE" }} top pod {{ or $labels.pod "POD" }}`. The usual cause is a CPU limit
              that throttles the pod (`container_cpu_cfs_throttled_periods_total`), the second a machine that swaps.
            runbook: k8s/runbook.md#starlingloopstalls
        - alert: StarlingStandsStill
          expr: >-
            increase(starling_stood_still_seconds_total{job=~"starling.*"}[30m])
            and changes(starling_stood_still_seconds_total{job=~"starling.*"}[30m]) > 2
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) stands still again and again
            description: >-
              The node had work and got no CPU at least three times in 30 minutes, for {{ $value | humanizeDuration }} in all. It
              answered neither gateways nor peers meanwhile. Next: Look for a CPU limit in `kubectl -n
              {{ or $labels.namespace "NAMESPACE" }} describe pod {{ or $labels.pod "POD" }}`, and remove it. If there is none, check
              whether the machine is paused, migrated or swapping. `{{ with $labels.namespace }}kubectl -n {{ . }} exec
              {{ $labels.pod }} -c starling -- {{ end }}starling nodes` shows whether other nodes report `stood_still` now.
            runbook: k8s/runbook.md#starlingstandsstill
        - alert: StarlingFileDescriptorsLow
          expr: process_open_fds{job=~"starling.*"} / process_max_fds{job=~"starling.*"} > 0.85
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) uses {{ $value | humanizePercentage }} of its file descriptors
            description: >-
              More than 85% are in use. The node will soon refuse connections. Next: The dashboard's panel "Connections" shows which
              front end has them open. Let gateways reuse connections, then raise the limit of open files.
            runbook: k8s/runbook.md#starlingfiledescriptorslow
        - alert: StarlingLogLinesDropped
          expr: increase(starling_log_lines_dropped_total{job=~"starling.*"}[10m]) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: Starling node {{ $labels.pod }} ({{ $labels.instance }}) drops log lines
            description: >-
              The node's stderr is not read fast enough, or the disk of the log is full. The node does not wait. Next:
              `{{ with $labels.namespace }}kubectl -n {{ . }} exec {{ $labels.pod }} -c starling -- {{ end }}starling status` says
              which. Check the log collector and the free disk space on that machine, or set `--log-level` to a less verbose level.
            runbook: k8s/runbook.md#starlingloglinesdropped
