# Prometheus alert rules for Cadre's workers. CadreWorkerDown expects the scrape job `cadre`.
groups:
  - name: cadre
    rules:
      - alert: CadreWorkerDown
        expr: up{job="cadre"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Worker {{ $labels.instance }} does not answer.

      # The second part finds a failure before the first scrape of a new worker.
      - alert: CadreCompensationFailed
        expr: |
          sum by (job, agent) (increase(cadre_compensations_failed_total[30m])) > 0
          or
          sum by (job, agent) (cadre_compensations_failed_total unless last_over_time(cadre_compensations_failed_total[1h] offset 30m)) > 0
        labels:
          severity: critical
        annotations:
          summary: A step of {{ $labels.agent }} could not be undone. Run cadre inbox.

      - alert: CadreBreakerOpen
        expr: max by (job, breaker) (cadre_breaker_open) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Breaker {{ $labels.breaker }} is not closed. Run cadre breakers.

      - alert: CadreTasksFailing
        expr: |
          sum by (job) (rate(cadre_tasks_total{outcome="failed"}[10m]))
          / sum by (job) (rate(cadre_tasks_total[10m])) > 0.2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: More than 20% of the tasks fail. Run cadre list.

      - alert: CadreStepsWaitForWorkers
        expr: |
          histogram_quantile(0.95, sum by (job, task_queue, le) (rate(temporal_activity_schedule_to_start_latency_bucket[5m]))) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Steps on {{ $labels.task_queue }} wait more than 5 s. Add workers or raise --concurrency.

      # Change 50 to your limit in dollars.
      - alert: CadreSpendingHigh
        expr: sum by (job) (increase(cadre_model_cost_microusd_total[1h])) / 1e6 > 50
        labels:
          severity: warning
        annotations:
          summary: Models have cost more than $50 in the last hour. Run cadre cost.
