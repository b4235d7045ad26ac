# `page`: customers or their money are affected now. `ticket`: it can wait for the next working day.
# Every instance of a service reports the same counts from its database, so those are combined with `max`.
# Other programs also export metrics with OpenTelemetry's names: `tercet_build_info` selects Tercet's jobs.
groups:
  - name: tercet
    rules:
      - alert: ServiceDown
        expr: |
          (absent(up{job="order-service"}) or max by (job) (up{job="order-service"}) == 0)
          or (absent(up{job="payment-service"}) or max by (job) (up{job="payment-service"}) == 0)
          or (absent(up{job="inventory-service"}) or max by (job) (up{job="inventory-service"}) == 0)
        for: 2m
        labels: { severity: page }
        annotations:
          summary: A service is down
          description: "No instance of {{ $labels.job }} can be scraped."
          runbook_url: docs/runbooks/ServiceDown.md

      - alert: DatabaseUnavailable
        expr: min by (job) (tercet_readiness_check{check="database"}) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: A service cannot use its database
          description: "{{ $labels.job }} rejects calls."
          runbook_url: docs/runbooks/DatabaseUnavailable.md

      - alert: DependencyUnavailable
        expr: min by (job, check) (tercet_readiness_check{check!~"admission|database|grpc|recovery|shutdown|work|.+-service"}) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A service runs without a dependency
          description: "The check {{ $labels.check }} of {{ $labels.job }} fails."
          runbook_url: docs/runbooks/DependencyUnavailable.md

      # No `for`: the check itself ignores short faults.
      # An outage of Kafka or the card processor raises DependencyUnavailable, and loops need a moment to notice its
      # end. The check outbox is not listed, because faults of the database fail it too.
      - alert: WorkStopped
        expr: >-
          min by (job) (tercet_readiness_check{check="work"} == 0 unless ignoring (check)
          min_over_time(tercet_readiness_check{check=~"gateway|inbox|webhooks"}[1m]) == 0)
        labels: { severity: ticket }
        annotations:
          summary: A background loop or a write keeps failing
          description: "Work of {{ $labels.job }} has stopped. Its /readyz names the cause."
          runbook_url: docs/runbooks/WorkStopped.md

      - alert: CredentialsRefused
        expr: min by (job, check) (tercet_readiness_check{check=~".+-service"}) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: A participant refuses the credentials of order-service
          description: "{{ $labels.check }} refuses the commands of {{ $labels.job }}."
          runbook_url: docs/runbooks/CredentialsRefused.md

      - alert: CircuitBreakerOpen
        expr: min by (job, peer) (tercet_breaker{state="closed"}) == 0
        for: 3m
        labels: { severity: page }
        annotations:
          summary: A circuit breaker is open
          description: "{{ $labels.job }} does not reach {{ $labels.peer }}."
          runbook_url: docs/runbooks/CircuitBreakerOpen.md

      - alert: CallsFailing
        expr: |
          sum by (job) (rate(rpc_server_call_duration_seconds_count{
            rpc_status_code=~"INTERNAL|UNKNOWN|DATA_LOSS|UNAVAILABLE|DEADLINE_EXCEEDED"}[5m]))
          / sum by (job) (rate(rpc_server_call_duration_seconds_count[5m])) > 0.05
          and on (job) last_over_time(tercet_build_info[5m])
        for: 5m
        labels: { severity: page }
        annotations:
          summary: Calls fail
          description: "{{ $value | humanizePercentage }} of the calls to {{ $labels.job }} fail."
          runbook_url: docs/runbooks/CallsFailing.md

      - alert: CallsShed
        expr: sum by (job) (rate(tercet_rpc_shed_total[2m])) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Calls are rejected under load
          description: "{{ $labels.job }} rejects {{ $value | humanize }} calls per second."
          runbook_url: docs/runbooks/CallsShed.md

      - alert: OrdersRefused
        expr: sum by (reason) (rate(tercet_saga_refused_total[2m])) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: New orders are refused
          description: "{{ $value | humanize }} orders per second are refused ({{ $labels.reason }})."
          runbook_url: docs/runbooks/OrdersRefused.md

      - alert: SagasStuck
        expr: max by (kind) (tercet_sagas{status="STUCK"}) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: Sagas need an operator
          description: "{{ $value }} sagas of the kind {{ $labels.kind }} are stuck."
          runbook_url: docs/runbooks/SagasStuck.md

      - alert: SagaOverdue
        expr: max by (kind) (tercet_saga_oldest_live_seconds) > 900
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A saga does not finish
          description: "A saga of the kind {{ $labels.kind }} has run for {{ $value | humanizeDuration }}."
          runbook_url: docs/runbooks/SagaOverdue.md

      # Without the orders that may wait for their customer.
      - alert: OrdersSlow
        expr: |
          histogram_quantile(0.95, sum by (le) (
            rate(tercet_saga_duration_seconds_bucket{kind=~"place-.*",kind!="place-order-with-hold",outcome="COMPLETED"}[5m]))) > 15
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Orders are slow
          description: "The p95 from placed to confirmed is {{ $value | humanizeDuration }}."
          runbook_url: docs/runbooks/OrdersSlow.md

      - alert: OrdersFailing
        expr: |
          sum(rate(tercet_saga_duration_seconds_count{kind=~"place-.*",outcome="COMPENSATED"}[5m]))
          / sum(rate(tercet_saga_duration_seconds_count{kind=~"place-.*"}[5m])) > 0.5
          and sum(increase(tercet_saga_duration_seconds_count{kind=~"place-.*"}[5m])) >= 20
        for: 10m
        labels: { severity: page }
        annotations:
          summary: Most orders are cancelled
          description: "{{ $value | humanizePercentage }} of the orders are cancelled before they are confirmed."
          runbook_url: docs/runbooks/OrdersFailing.md

      - alert: OutboxBacklog
        expr: max by (job) (tercet_outbox_oldest_pending_seconds) > 300
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: Events are not published
          description: "An event of {{ $labels.job }} has waited for {{ $value | humanizeDuration }}."
          runbook_url: docs/runbooks/OutboxBacklog.md

      - alert: ConnectorFailing
        expr: max by (job) (tercet_outbox_connector_failing) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: Debezium does not publish
          description: "The connector of {{ $labels.job }} is stopped, or its replication slot is lost."
          runbook_url: docs/runbooks/ConnectorFailing.md

      - alert: SlotLagging
        expr: max by (job) (tercet_outbox_slot_lag_bytes) > 1e9
        for: 5m
        labels: { severity: page }
        annotations:
          summary: A replication slot fills the disk
          description: "The slot of {{ $labels.job }} keeps {{ $value | humanize }}B of log."
          runbook_url: docs/runbooks/SlotLagging.md

      - alert: EventsQuarantined
        expr: max by (job) (tercet_outbox_quarantined) > 0
        labels: { severity: ticket }
        annotations:
          summary: Kafka rejects events
          description: "{{ $value }} events of {{ $labels.job }} are quarantined."
          runbook_url: docs/runbooks/EventsQuarantined.md

      - alert: DeadLetters
        expr: max by (consumer) (tercet_dead_letters) > 0
        labels: { severity: ticket }
        annotations:
          summary: Messages cannot be processed
          description: "{{ $labels.consumer }} has {{ $value }} dead letters."
          runbook_url: docs/runbooks/DeadLetters.md

      - alert: ConsumerBehind
        expr: |
          sum by (consumer) (tercet_inbox_lag) > 1000
          or sum by (consumer) (tercet_inbox_held_messages) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Outcomes are not consumed
          description: "{{ $labels.consumer }} lags, or a failing message blocks a partition."
          runbook_url: docs/runbooks/ConsumerBehind.md

      - alert: PaymentOutcomeUnknown
        expr: max(tercet_payment_outcome_unknown_oldest_seconds) > 600
        for: 2m
        labels: { severity: page }
        annotations:
          summary: The result of a charge is unknown
          description: "A charge has had no result for {{ $value | humanizeDuration }}."
          runbook_url: docs/runbooks/PaymentOutcomeUnknown.md

      - alert: RefundsFailed
        expr: max(tercet_payment_refunds_failed) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: A customer waits for the money of a failed refund
          description: "{{ $value }} payments have a refund that failed after it had succeeded."
          runbook_url: docs/runbooks/RefundsFailed.md

      - alert: RefundPendingForDays
        expr: max(tercet_payment_refund_pending_oldest_seconds) > 3 * 86400
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: The card processor does not finish a refund
          description: "A refund has been pending for {{ $value | humanizeDuration }}."
          runbook_url: docs/runbooks/RefundPendingForDays.md

      - alert: OrdersUnclaimed
        expr: max(tercet_order_unclaimed_oldest_seconds) > 3 * 86400
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: A paid order waits for the warehouse
          description: "An order has been unclaimed for {{ $value | humanizeDuration }}."
          runbook_url: docs/runbooks/OrdersUnclaimed.md

      - alert: OrdersUnshipped
        expr: max(tercet_order_unshipped_oldest_seconds) > 5 * 86400
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: A claimed order is not shipped
          description: "A claimed order was placed {{ $value | humanizeDuration }} ago, and still has open units."
          runbook_url: docs/runbooks/OrdersUnshipped.md

      - alert: WebhooksUndelivered
        expr: max(tercet_webhook_undelivered_oldest_seconds) > 3600
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: An endpoint does not take its events
          description: "An event has been undelivered for {{ $value | humanizeDuration }}."
          runbook_url: docs/runbooks/WebhooksUndelivered.md

      - alert: DisputesOpen
        expr: max(tercet_payment_disputes_open) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: A cardholder disputes a charge
          description: "{{ $value }} disputes are open."
          runbook_url: docs/runbooks/DisputesOpen.md

      - alert: ProcessorEventsLate
        expr: max(tercet_payment_processor_events_lag_seconds) > 7200
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: Failed refunds and disputes are not found
          description: "The card processor's events are {{ $value | humanizeDuration }} behind."
          runbook_url: docs/runbooks/ProcessorEventsLate.md

      - alert: OrderHistoryGaps
        expr: max(tercet_order_history_gaps) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The order history lacks events
          description: "{{ $value }} events follow a missing version."
          runbook_url: docs/runbooks/OrderHistoryGaps.md

      - alert: AuditFindings
        expr: max by (invariant) (tercet_audit_violations) > 0
        labels: { severity: ticket }
        annotations:
          summary: The audit has findings
          description: "The audit has {{ $value }} findings for {{ $labels.invariant }}."
          runbook_url: docs/runbooks/AuditFindings.md

      # Unless all findings are younger than a day, and their orders add up to less than 100 in each currency.
      - alert: AuditViolations
        expr: |
          max by (invariant) (tercet_audit_violations) > 0
          unless (
            time() - min by (invariant) (tercet_audit_oldest_finding_timestamp_seconds) < 24 * 3600
            unless max by (invariant) (tercet_audit_findings_amount) >= 100
          )
        labels: { severity: page }
        annotations:
          summary: A guarantee is violated
          description: "The audit has {{ $value }} findings for {{ $labels.invariant }}."
          runbook_url: docs/runbooks/AuditViolations.md

      - alert: AuditIncomplete
        expr: max(tercet_audit_sources_left_out) > 0
        labels: { severity: ticket }
        annotations:
          summary: The audit cannot read a source
          description: "The audit has left out {{ $value }} sources."
          runbook_url: docs/runbooks/AuditIncomplete.md

      - alert: DatabaseMarked
        expr: min by (job) (tercet_readiness_check{check="recovery"}) == 0
        labels: { severity: page }
        annotations:
          summary: A database is marked as restored
          description: "{{ $labels.job }} has paused work until tercet recover has run."
          runbook_url: docs/runbooks/DatabaseMarked.md

      - alert: StockAwaitsRecovery
        expr: max(tercet_inventory_awaits_recovery) > 0
        labels: { severity: page }
        annotations:
          summary: New orders wait for the recovery of the stock
          description: The inventory database was restored, and tercet recover has not ended.
          runbook_url: docs/runbooks/StockAwaitsRecovery.md

      - alert: SettlementDiffers
        expr: max by (result) (tercet_settlement_movements{result!="matched"}) > 0
        labels: { severity: ticket }
        annotations:
          summary: The settlement report differs from the payments
          description: "{{ $value }} movements have the result {{ $labels.result }}."
          runbook_url: docs/runbooks/SettlementDiffers.md

      - alert: ScheduledCheckOverdue
        expr: |
          time() - max by (command) (tercet_job_finished_timestamp_seconds{command!="full-audit"}) > 26 * 3600
          or time() - max by (command) (tercet_job_finished_timestamp_seconds) > 8 * 24 * 3600
          or time() - max by (file) (node_textfile_mtime_seconds{file=~".*tercet-[a-z]+[.]prom"}) > 26 * 3600
        labels: { severity: ticket }
        annotations:
          summary: A scheduled command does not run
          description: "The last result of {{ $labels.command }}{{ $labels.file }} is {{ $value | humanizeDuration }} old."
          runbook_url: docs/runbooks/ScheduledCheckOverdue.md
