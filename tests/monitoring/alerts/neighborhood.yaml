# Nodes that hear each other. Each test lists every alert that fires at a time, so that none fires along unseen.
rule_files: [../../../k8s/components/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: StarlingIsolated fires for a node that hears nobody
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_isolated{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x10'}
      - {series: 'starling_isolated{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '0+0x10'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - {expr: *firing, eval_time: 4m, exp_samples: [{labels: '{alertname="StarlingIsolated"}', value: 1}]}
  - name: StarlingIsolated stays silent while a node starts before the others
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_isolated{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x1 0+0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: []}
      - {expr: *firing, eval_time: 8m, exp_samples: []}
  - name: StarlingPartition fires when the halves of a cluster do not hear each other
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="d", instance="d:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="d", instance="d:9090"}', values: '1+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '-9000+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '-9000+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '-9000+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="d", instance="d:9090"}', values: '-9000+0x120'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '4+0x3 2+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '4+0x3 2+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '4+0x3 2+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="d", instance="d:9090"}', values: '4+0x3 2+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: []}
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="StarlingPartition"}', value: 1}]}
  - name: StarlingPartition fires when one node misses another for good
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '1+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '-9000+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '-9000+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '-9000+0x120'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '3+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '3+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '2+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="StarlingPartition"}', value: 1}]}
  - name: StarlingPartition stays silent when a node dies and the others agree on it
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x5 0+0x4 _x20'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '1+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '-9000+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '-9000+0x120'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '3+0x5 stale'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '3+0x5 2+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="c", instance="c:9090"}', values: '3+0x5 2+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: []}
  - name: StarlingPartition stays silent while nodes were started in the last five minutes
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x6 300+0x6 600+0x6'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '-9000+0x120'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x18'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '2+0x18'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
  - name: StarlingPartition stays silent for one node, and for two clusters in two namespaces
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'process_start_time_seconds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '-9000+0x120'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="other", pod="b", instance="b:9090"}', values: '1+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: []}
  - name: StarlingPeersLost fires when a node stays away
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '2+0x20'}
      - {series: 'starling_nodes_known{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '3+0x20'}
      - {series: 'starling_isolated{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="StarlingPeersLost"}', value: 1}]}
  - name: StarlingPeersLost stays silent while a node is replaced, and leaves isolation to its own alert
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '3+0x5 2+0x3 3+0x12'}
      - {series: 'starling_nodes_known{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '3+0x20'}
      - {series: 'starling_isolated{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x20'}
      - {series: 'starling_nodes{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x20'}
      - {series: 'starling_nodes_known{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '3+0x20'}
      - {series: 'starling_isolated{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="StarlingIsolated"}', value: 1}]}
      - {expr: *firing, eval_time: 19m, exp_samples: [{labels: '{alertname="StarlingIsolated"}', value: 1}]}
  - name: StarlingPeersFlapping fires when a peer is suspect every third minute
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_peers{job="starling", namespace="gw", pod="a", instance="a:9090", state="suspect"}', values: '0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0'}
      - {series: 'starling_peers{job="starling", namespace="gw", pod="a", instance="a:9090", state="alive"}', values: '2+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="StarlingPeersFlapping"}', value: 1}]}
  - name: StarlingPeersFlapping stays silent when a peer dies once
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_peers{job="starling", namespace="gw", pod="a", instance="a:9090", state="suspect"}', values: '0 0 0 1 0+0x30'}
      - {series: 'starling_peers{job="starling", namespace="gw", pod="a", instance="a:9090", state="dead"}', values: '0 0 0 0 1+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 8m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: []}
  - name: StarlingCountsLate fires when counts of a peer stay away
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_peer_lag_seconds_max{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0 3+0x10'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 7m, exp_samples: [{labels: '{alertname="StarlingCountsLate"}', value: 1}]}
  - name: StarlingCountsLate stays silent when a peer is behind for a moment, again and again
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_peer_lag_seconds_max{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0 3 1.9 0 5 0.1 0 4 4 0 0 3 0'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 12m, exp_samples: []}
  - name: StarlingClockSkew fires when clocks differ by more than a tenth of the smallest window
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_peer_clock_skew_seconds_max{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.15+0x30'}
      - {series: 'starling_window_seconds_min{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - {expr: *firing, eval_time: 16m, exp_samples: [{labels: '{alertname="StarlingClockSkew"}', value: 1}]}
  - name: StarlingClockSkew stays silent for a second where windows are long, and for a step that is put right
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_peer_clock_skew_seconds_max{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0.95+0x30'}
      - {series: 'starling_window_seconds_min{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '10+0x120'}
      - {series: 'starling_window_seconds_min{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_peer_clock_skew_seconds_max{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '0+0x5 3+0x5 0+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 12m, exp_samples: []}
      - {expr: *firing, eval_time: 30m, exp_samples: []}
  - name: StarlingDnsFailing fires when no look-up succeeds any more
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_dns_resolutions_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="ok"}', values: '0+12x5 60+0x30'}
      - {series: 'starling_dns_resolutions_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="error"}', values: '0+0x5 0+12x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 24m, exp_samples: [{labels: '{alertname="StarlingDnsFailing"}', value: 1}]}
  - name: StarlingDnsFailing stays silent when some look-ups fail, and for a node that looks nothing up
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_dns_resolutions_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="ok"}', values: '0+9x30'}
      - {series: 'starling_dns_resolutions_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="error"}', values: '0+3x30'}
      - {series: 'starling_dns_resolutions_total{job="starling", namespace="gw", pod="b", instance="b:9090", result="ok"}', values: '0+0x30'}
      - {series: 'starling_dns_resolutions_total{job="starling", namespace="gw", pod="b", instance="b:9090", result="error"}', values: '0+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 28m, exp_samples: []}
  - name: StarlingPortBlocked fires for each of its codes, once for a node, until the port is open
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="a", instance="a:9090", code="sync_blocked", kind="to_do"}', values: '1+0x9 stale'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="b", instance="b:9090", code="one_way", kind="to_do"}', values: '1+0x9 stale'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="c", instance="c:9090", code="peer_unheard", kind="to_do"}', values: '1+0x9 stale'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="d", instance="d:9090", code="one_way", kind="to_do"}', values: '1+0x9 stale'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="d", instance="d:9090", code="sync_blocked", kind="to_do"}', values: '1+0x9 stale'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="StarlingPortBlocked"}', value: 4}]}
      - {expr: *firing, eval_time: 11m, exp_samples: []}
  - name: StarlingPortBlocked stays silent for two minutes, and for other codes
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="a", instance="a:9090", code="one_way", kind="to_do"}', values: '1 1 stale'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="a", instance="a:9090", code="packet_loss", kind="to_do"}', values: '1+0x9 stale'}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: []}
  - name: StarlingPortBlocked stays silent when the node is isolated
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_advice{job="starling", namespace="gw", pod="a", instance="a:9090", code="one_way", kind="to_do"}', values: '1+0x9 stale'}
      - {series: 'starling_isolated{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x9'}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="StarlingIsolated"}', value: 1}]}
