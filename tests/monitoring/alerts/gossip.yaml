# Packets. Each test lists every alert that fires at a time, so that none fires along unseen.
rule_files: [../../../k8s/components/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: StarlingWrongCluster fires when such packets keep coming
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="wrong_cluster"}', values: '0+300x40'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 18m, exp_samples: [{labels: '{alertname="StarlingWrongCluster"}', value: 1}]}
  - name: StarlingWrongCluster stays silent when they come for five minutes, and when others are refused
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="wrong_cluster"}', values: '0+0x3 0+300x5 1500+0x30'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="unknown_sender"}', values: '0+60x40'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="from_self"}', values: '0+60x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 30m, exp_samples: []}
  - name: StarlingKeysDiffer fires when packets are refused because of not_sealed
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="not_sealed"}', values: '0+300x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 18m, exp_samples: [{labels: '{alertname="StarlingKeysDiffer"}', value: 1}]}
  - name: StarlingKeysDiffer fires when packets are refused because of unknown_key
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="unknown_key"}', values: '0+300x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 18m, exp_samples: [{labels: '{alertname="StarlingKeysDiffer"}', value: 1}]}
  - name: StarlingKeysDiffer stays silent for a node that is a step behind for five minutes, and for packets that came twice
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="unknown_key"}', values: '0+0x3 0+300x5 1500+0x30'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="replayed"}', values: '0+60x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 30m, exp_samples: []}
  - name: StarlingWrongProtocol fires when such packets keep coming
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="wrong_protocol"}', values: '0+300x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 18m, exp_samples: [{labels: '{alertname="StarlingWrongProtocol"}', value: 1}]}
  - name: StarlingWrongProtocol stays silent when they come for five minutes, and when others are refused
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="wrong_protocol"}', values: '0+0x3 0+300x5 1500+0x30'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="unknown_sender"}', values: '0+60x40'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="from_self"}', values: '0+60x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: []}
      - {expr: *firing, eval_time: 30m, exp_samples: []}
  - name: StarlingBadPackets fires when somebody sends garbage
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="bad_magic"}', values: '0+4x30'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="too_short"}', values: '0+4x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 14m, exp_samples: [{labels: '{alertname="StarlingBadPackets"}', value: 1}]}
  - name: StarlingBadPackets stays silent for a scan of the ports, and for refusals that happen in every cluster
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="bad_magic"}', values: '0 200 200+0x30'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="unknown_sender"}', values: '0+60x30'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090", reason="window_out_of_range"}', values: '0+60x30'}
      - {series: 'starling_gossip_dropped_total{job="starling", namespace="gw", pod="b", instance="b:9090", reason="malformed"}', values: '0+3x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: []}
  - name: StarlingGossipLoss fires when a third of the deltas goes twice
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_retransmissions_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+1000x30'}
      - {series: 'starling_gossip_packets_total{job="starling", namespace="gw", pod="a", instance="a:9090", direction="sent", kind="delta"}', values: '0+3000x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 14m, exp_samples: [{labels: '{alertname="StarlingGossipLoss"}', value: 1}]}
  - name: StarlingGossipLoss stays silent at a tenth, and when next to nothing is sent
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_gossip_retransmissions_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+1000x30'}
      - {series: 'starling_gossip_packets_total{job="starling", namespace="gw", pod="a", instance="a:9090", direction="sent", kind="delta"}', values: '0+10000x30'}
      - {series: 'starling_gossip_packets_total{job="starling", namespace="gw", pod="a", instance="a:9090", direction="sent", kind="heartbeat"}', values: '0+300x30'}
      - {series: 'starling_gossip_retransmissions_total{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '0+30x30'}
      - {series: 'starling_gossip_packets_total{job="starling", namespace="gw", pod="b", instance="b:9090", direction="sent", kind="delta"}', values: '0+60x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 28m, exp_samples: []}
  - name: StarlingUdpErrors fires when the send buffer stays full
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_udp_errors_total{job="starling", namespace="gw", pod="a", instance="a:9090", socket="sync", reason="send_dropped"}', values: '0+60x30'}
      - {series: 'starling_udp_errors_total{job="starling", namespace="gw", pod="a", instance="a:9090", socket="heartbeat", reason="send_queued"}', values: '0+60x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 14m, exp_samples: [{labels: '{alertname="StarlingUdpErrors"}', value: 1}]}
  - name: StarlingUdpErrors stays silent when packets only wait, and when a dead pod's address is unreachable for five minutes
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_udp_errors_total{job="starling", namespace="gw", pod="a", instance="a:9090", socket="sync", reason="send_queued"}', values: '0+600x30'}
      - {series: 'starling_udp_errors_total{job="starling", namespace="gw", pod="a", instance="a:9090", socket="heartbeat", reason="send_failed"}', values: '0+0x3 0+300x4 1200+0x30'}
      - {series: 'starling_udp_errors_total{job="starling", namespace="gw", pod="b", instance="b:9090", socket="sync", reason="send_dropped"}', values: '0+3x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 28m, exp_samples: []}
  - name: StarlingUdpErrors fires when the receive buffer overflows
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_udp_errors_total{job="starling", namespace="gw", pod="a", instance="a:9090", socket="sync", reason="receive_dropped"}', values: '0+60x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 14m, exp_samples: [{labels: '{alertname="StarlingUdpErrors"}', value: 1}]}
