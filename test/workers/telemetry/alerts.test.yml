# Input of `promtool test rules`.
rule_files: [../../../monitoring/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="cadre",instance="a"}', values: 1x60 0x30 }
      - { series: 'cadre_compensations_failed_total{job="cadre",agent="book"}', values: 0x60 1x90 }
      - { series: 'cadre_breaker_open{job="cadre",breaker="bank"}', values: 0x60 1x30 }
      - { series: 'cadre_tasks_total{job="cadre",outcome="completed"}', values: 0+10x90 }
      - { series: 'cadre_tasks_total{job="cadre",outcome="failed"}', values: 0+1x60 70+10x30 }
      - { series: 'temporal_activity_schedule_to_start_latency_bucket{job="cadre",task_queue="q",le="1"}', values: 0+10x60 600x30 }
      - { series: 'temporal_activity_schedule_to_start_latency_bucket{job="cadre",task_queue="q",le="10"}', values: 0+10x90 }
      - { series: 'temporal_activity_schedule_to_start_latency_bucket{job="cadre",task_queue="q",le="+Inf"}', values: 0+10x90 }
      - { series: 'cadre_model_cost_microusd_total{job="cadre"}', values: 0+100000x60 9000000+3000000x30 }
    promql_expr_test:
      - { eval_time: 60m, expr: ALERTS, exp_samples: [] }
      - eval_time: 85m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="CadreWorkerDown"}', value: 1 }
          - { labels: '{alertname="CadreCompensationFailed"}', value: 1 }
          - { labels: '{alertname="CadreBreakerOpen"}', value: 1 }
          - { labels: '{alertname="CadreTasksFailing"}', value: 1 }
          - { labels: '{alertname="CadreStepsWaitForWorkers"}', value: 1 }
          - { labels: '{alertname="CadreSpendingHigh"}', value: 1 }
      - { eval_time: 120m, expr: 'ALERTS{alertname="CadreCompensationFailed"}', exp_samples: [] }
