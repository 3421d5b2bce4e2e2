# What takes a day, looked at every ten minutes so that the test takes no time. Each test lists every alert that fires at a time, so that none fires along unseen.
rule_files: [../../../k8s/components/monitoring/alerts.yaml]
evaluation_interval: 10m
tests:
  - name: StarlingLearningLeftOn fires after a day
    interval: 5m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x300'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x300'}
      - {series: 'starling_overrides{job="starling", namespace="gw", pod="a", instance="a:9090", kind="learning"}', values: '1+0x300'}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 23h, exp_samples: []}
      - {expr: *firing, eval_time: 1450m, exp_samples: [{labels: '{alertname="StarlingLearningLeftOn"}', value: 1}]}
  - name: StarlingLearningLeftOn stays silent when it is taken back within the day, and for overrides of other kinds
    interval: 5m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x300'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x300'}
      - {series: 'starling_overrides{job="starling", namespace="gw", pod="a", instance="a:9090", kind="learning"}', values: '1+0x140 0+0x160'}
      - {series: 'starling_overrides{job="starling", namespace="gw", pod="a", instance="a:9090", kind="limits"}', values: '5+0x300'}
    promql_expr_test:
      - {expr: *firing, eval_time: 11h, exp_samples: []}
      - {expr: *firing, eval_time: 1450m, exp_samples: []}
  - name: StarlingNoLongerAsked stays silent when traffic stops at once, ten minutes earlier than the day before
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x1510'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x1510'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+4200x15 63000+0x1379 67200+4200x49 273000+0x60'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS[2h])', eval_time: 1500m, exp_samples: []}
  - name: StarlingNoLongerAsked fires if the day before was busy at that time
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x1510'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x1510'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+4200x1445 6069000+0x60'}
    promql_expr_test:
      - {expr: *firing, eval_time: 1470m, exp_samples: [{labels: '{alertname="StarlingNoLongerAsked"}', value: 1}]}
  - name: StarlingNoLongerAsked ends after a day
    interval: 1m
    input_series:
      - {series: 'up{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x1530'}
      - {series: 'starling_ready{job="starling", namespace="gw", pod="a", instance="a:9090"}', values: '1+0x1530'}
      - {series: 'starling_verdicts_total{job="starling", namespace="gw", pod="a", instance="a:9090", result="allowed"}', values: '0+4200x35 147000+0x1500'}
    promql_expr_test:
      - {expr: *firing, eval_time: 24h, exp_samples: [{labels: '{alertname="StarlingNoLongerAsked"}', value: 1}]}
      - {expr: *firing, eval_time: 1520m, exp_samples: []}
