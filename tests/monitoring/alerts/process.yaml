# The process. Each test lists every alert that fires at a time, so that none fires along unseen.
rule_files: [../../../k8s/components/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: StarlingLoopSaturated fires when a node has no time left
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_loop_busy_seconds_sum{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+57x30'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 17m, exp_samples: [{labels: '{alertname="StarlingLoopSaturated"}', value: 1}]}
  - name: StarlingLoopSaturated stays silent at three quarters
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_loop_busy_seconds_sum{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+45x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 28m, exp_samples: []}
  - name: StarlingLoopStalls fires when two turns in a hundred take a tenth of a second
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="0.001"}', values: '0+5880x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="0.05"}', values: '0+5880x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="0.1"}', values: '0+6000x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="+Inf"}', values: '0+6000x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 13m, exp_samples: [{labels: '{alertname="StarlingLoopStalls"}', value: 1}]}
  - name: StarlingLoopStalls stays silent for one turn in a thousand, and when the loop does nothing
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'up{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="b", instance="b:9090"}', values: '1+0x120'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="0.001"}', values: '0+5994x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="0.05"}', values: '0+5994x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="0.1"}', values: '0+6000x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="a", instance="a:9090", le="+Inf"}', values: '0+6000x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="b", instance="b:9090", le="0.001"}', values: '0+0x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="b", instance="b:9090", le="0.05"}', values: '0+0x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="b", instance="b:9090", le="0.1"}', values: '0+0x30'}
      - {series: 'starling_loop_busy_seconds_bucket{job="starling", namespace="gw", pod="b", instance="b:9090", le="+Inf"}', values: '0+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 28m, exp_samples: []}
  - name: StarlingFileDescriptorsLow fires at nine tenths
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'process_open_fds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '920+0x20'}
      - {series: 'process_max_fds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1024+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m, exp_samples: []}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="StarlingFileDescriptorsLow"}', value: 1}]}
  - name: StarlingFileDescriptorsLow stays silent at a half, and for other programs
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'process_open_fds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '512+0x20'}
      - {series: 'process_max_fds{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1024+0x20'}
      - {series: 'process_open_fds{job="gateway"}', values: '1000+0x20'}
      - {series: 'process_max_fds{job="gateway"}', values: '1024+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 18m, exp_samples: []}
  - name: StarlingLogLinesDropped fires when nobody reads the log
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_log_lines_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+10x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 8m, exp_samples: [{labels: '{alertname="StarlingLogLinesDropped"}', value: 1}]}
  - name: StarlingLogLinesDropped stays silent when that was long ago
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_log_lines_dropped_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '10+0x20'}
    promql_expr_test:
      - {expr: *firing, eval_time: 18m, exp_samples: []}
  - name: StarlingStandsStill fires after the third pause, and ends when they do
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_stood_still_seconds_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x4 2+0x4 4+0x4 6+0x40'}
    promql_expr_test:
      - {expr: *firing, eval_time: 19m, exp_samples: []}
      - {expr: *firing, eval_time: 21m, exp_samples: [{labels: '{alertname="StarlingStandsStill"}', value: 1}]}
      - {expr: *firing, eval_time: 40m, exp_samples: []}
  - name: StarlingStandsStill fires for a container that is always throttled
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_stood_still_seconds_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+40x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="StarlingStandsStill"}', value: 1}]}
  - name: StarlingStandsStill stays silent for one long pause and a restart
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x120'}
      - {series: 'starling_stood_still_seconds_total{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '0+0x4 50+0x4 0+0x30'}
    promql_expr_test:
      - {expr: *firing, eval_time: 12m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: []}
