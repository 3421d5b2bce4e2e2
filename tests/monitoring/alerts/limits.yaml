# Limits that are enforced. Each test lists every alert that fires at a time, so that none fires along unseen.
rule_files: [../../../k8s/components/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: StarlingLimitsUncounted fires, alone, when the table is full
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_uncounted_limits_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+600x20'}
      - {series: 'starling_counters_refused_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+600x20'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - {expr: *firing, eval_time: 4m, exp_samples: [{labels: '{alertname="StarlingLimitsUncounted"}', value: 1}]}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="StarlingLimitsUncounted"}', value: 1}]}
  - name: StarlingLimitsUncounted stays silent on a node that counts everything
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_uncounted_limits_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '7+0x20'}
      - {series: 'starling_counters_refused_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 12m, exp_samples: []}
  - name: StarlingRequestsUnmatched fires when a gateway sends keys that no rule asks for
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_unmatched_requests_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="keys"}', values: '0+60x40'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+600x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - {expr: *firing, eval_time: 18m, exp_samples: [{labels: '{alertname="StarlingRequestsUnmatched"}', value: 1}]}
  - name: StarlingRequestsUnmatched stays silent for other values than those of the rules, and for a few requests by hand
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_unmatched_requests_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="values"}', values: '0+500x40'}
      - {series: 'starling_unmatched_requests_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="keys"}', values: '0+1x40'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+600x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 18m, exp_samples: []}
      - {expr: *firing, eval_time: 38m, exp_samples: []}
  - name: StarlingCountersAlmostFull fires at nine tenths
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_counters_fill_ratio{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.9+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="StarlingCountersAlmostFull"}', value: 1}]}
  - name: StarlingCountersAlmostFull fires when the numbers fill the table, with few counters
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_counters{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '380000+0x20'}
      - {series: 'starling_counters_max{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1000000+0x20'}
      - {series: 'starling_counters_fill_ratio{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.95+0x20'}
      - {series: 'starling_counters_fullest_rule{job="starling", namespace="gw", pod="a", instance="a:9090", rule="keys"}', values: '370000+0x20'}
      - {series: 'starling_counters_full_bytes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '104857600+0x20'}
    alert_rule_test:
      - eval_time: 11m
        alertname: StarlingCountersAlmostFull
        exp_alerts:
          - exp_labels: {job: starling, namespace: gw, pod: a, instance: 'a:9090', severity: warning}
            exp_annotations:
              summary: The table of counters of Starling node a (a:9090) is 95% full
              description: >-
                In a full table, each rule has only its reserve for new callers. The rule that takes the most is `keys`.
                Next: Shorten its windows, or raise `STARLING_MAX_COUNTERS` and the memory limit on all nodes. Twice the counters
                take about 200MiB on each.
              runbook: k8s/runbook.md#starlingcountersalmostfull
    promql_expr_test:
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="StarlingCountersAlmostFull"}', value: 1}]}
  - name: StarlingCountersAlmostFull stays silent at eight tenths, and in a short peak
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_counters_fill_ratio{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.8+0x20'}
      - {series: 'starling_counters_fill_ratio{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '0.1+0x3 0.99+0x5 0.1+0x12'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 18m, exp_samples: []}
  - name: StarlingSlicesAlmostFull fires before a refusal, although the room empties with each window
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_slices_fill_ratio{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.9 0.45+0.05x9 0.45+0.05x9 0.45+0.05x9'}
      - {series: 'starling_slices_refused_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 19m, exp_samples: []}
      - {expr: *firing, eval_time: 22m, exp_samples: [{labels: '{alertname="StarlingSlicesAlmostFull"}', value: 1}]}
  - name: StarlingSlicesAlmostFull fires when slices are refused between the scrapes
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_slices_fill_ratio{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.6+0x30'}
      - {series: 'starling_slices_refused_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+500x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 19m, exp_samples: []}
      - {expr: *firing, eval_time: 22m, exp_samples: [{labels: '{alertname="StarlingSlicesAlmostFull"}', value: 1}]}
  - name: StarlingSlicesAlmostFull stays silent at eight tenths, and after one short flood
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_slices_fill_ratio{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.8+0x3 1 1 0.8+0x40'}
      - {series: 'starling_slices_refused_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x3 900 1800+0x41'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 22m, exp_samples: []}
      - {expr: *firing, eval_time: 25m, exp_samples: []}
      - {expr: *firing, eval_time: 40m, exp_samples: []}
  - name: StarlingCountersRefused fires when only counters of peers find no room
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_uncounted_limits_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x20'}
      - {series: 'starling_counters_refused_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+60x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="StarlingCountersRefused"}', value: 1}]}
  - name: StarlingCountersRefused stays silent when none was refused lately
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_uncounted_limits_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x20'}
      - {series: 'starling_counters_refused_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '99+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 18m, exp_samples: []}
  - name: StarlingDecisionsTruncated fires when requests have too many limits
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_truncated_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+6x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="StarlingDecisionsTruncated"}', value: 1}]}
  - name: StarlingDecisionsTruncated stays silent when that was long ago
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_truncated_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '5+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 18m, exp_samples: []}
  - name: StarlingDecisionsFailing fires at a few percent, and StarlingDecisionFailed with it
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+6000x20'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+300x20'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="failed"}', values: '0+200x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: [{labels: '{alertname="StarlingDecisionFailed"}', value: 1}]}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="StarlingDecisionsFailing"}', value: 1}, {labels: '{alertname="StarlingDecisionFailed"}', value: 1}]}
  - name: StarlingDecisionsFailing stays silent for one in a thousand, which StarlingDecisionFailed tells
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+6000x20'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="failed"}', values: '0+6x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="StarlingDecisionFailed"}', value: 1}]}
  - name: StarlingDecisionFailed fires for a single request
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+6000x40'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="failed"}', values: '0+0x3 1+0x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="StarlingDecisionFailed"}', value: 1}]}
      - {expr: *firing, eval_time: 30m, exp_samples: []}
  - name: StarlingDecisionFailed stays silent when all are decided, one way or the other
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+6000x40'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+6000x40'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="failed"}', values: '0+0x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
  - name: StarlingDenialsSurge fires when a rule suddenly denies most of its requests
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+6000x100'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="denied"}', values: '0+60x80 4800+12000x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 80m, exp_samples: []}
      - {expr: *firing, eval_time: 97m, exp_samples: [{labels: '{alertname="StarlingDenialsSurge"}', value: 1}]}
  - name: StarlingDenialsSurge fires for a flood on a cluster that is younger than an hour
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+600x40'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="denied"}', values: '0+6000x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="StarlingDenialsSurge"}', value: 1}]}
  - name: StarlingDenialsSurge stays silent when it was the same an hour ago, when most requests pass, and when there are few
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+600x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="denied"}', values: '0+600x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="big", result="allowed"}', values: '0+60000x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="big", result="denied"}', values: '0+6000x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="small", result="denied"}', values: '0+60x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
      - {expr: *firing, eval_time: 100m, exp_samples: []}
  - name: StarlingDenialsSurge stays silent for a rule that has long been denying most of its requests
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+600x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="denied"}', values: '0+6000x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m, exp_samples: []}
      - {expr: *firing, eval_time: 118m, exp_samples: []}
  - name: StarlingDenialsSurge stays silent for a deny list that a reload has added
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_config_reloads_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="ok"}', values: '0+0x50 1+0x29'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+60x50 3000+0x29'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="denied"}', values: '0+0x50 60+60x29'}
      - {series: 'starling_sampled_callers{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="denied"}', values: '4+0x80'}
      - {series: 'starling_sampled_callers{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+0x80'}
    promql_expr_test:
      - expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})'
        eval_time: 58m
        exp_samples: []
  - name: StarlingDenialsSurge fires as critical for a node's verdict
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_problem{job="starling", namespace="gw", pod="a", instance="a:9090", level="harm", code="denials_jumped", rule="login"}', values: '1+0x80'}
    promql_expr_test:
      - expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="StarlingDenialsSurge", severity="critical"}', value: 1}]
  - name: StarlingServiceLost fires when denials replace allowed requests
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+360x40 14460+60x30'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+0x40 300+300x30'}
    promql_expr_test:
      - expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})'
        eval_time: 48m
        exp_samples: [{labels: '{alertname="StarlingServiceLost", severity="warning"}', value: 1}]
  - name: StarlingServiceLost fires when a restart has brought a mistyped quota
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+360x40 0+0x30'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+6x40 0+360x30'}
    promql_expr_test:
      - expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})'
        eval_time: 48m
        exp_samples: [{labels: '{alertname="StarlingServiceLost", severity="warning"}', value: 1}]
  - name: StarlingServiceLost stays silent for an attack that is stopped
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+360x70'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+0x40 9000+9000x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 48m, exp_samples: []}
  - name: StarlingServiceLost stays silent when customers go to bed and crawlers do not
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+360x40 14460+60x30'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+900x70'}
    promql_expr_test:
      - {expr: *firing, eval_time: 48m, exp_samples: []}
  - name: StarlingServiceLost stays silent on a site with a few requests
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+6x40 241+1x30'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+0x40 300+300x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 48m, exp_samples: []}
  - name: StarlingServiceLost stays silent without a history
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x80'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+360x5 1800+0x30'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="denied"}', values: '0+0x5 360+360x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
  - name: StarlingLearningWouldDeny fires when a limit that only learns is exceeded
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+600x40'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="learning_denied"}', values: '0+60x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - {expr: *firing, eval_time: 18m, exp_samples: [{labels: '{alertname="StarlingLearningWouldDeny"}', value: 1}]}
  - name: StarlingLearningWouldDeny stays silent while nobody is over that limit, and for rules that deny
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="allowed"}', values: '0+600x40'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="login", result="learning_denied"}', values: '0+0x40'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="other", result="denied"}', values: '0+60x40'}
      - {series: 'starling_decisions_total{job="starling", namespace="gw", pod="a", instance="a:9090", domain="gateway", rule="other", result="learning_denied"}', values: '0+0x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 38m, exp_samples: []}
