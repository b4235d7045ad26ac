# For `promtool test rules`. Each input is healthy for 20 minutes, bad for 20, and healthy again. Each alert is
# checked just before it may fire, when it must fire, and after the recovery.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: ServiceDown
    interval: 1m
    input_series:
      - { series: 'up{job="order-service"}', values: 1x19 0x19 1x19 }
      - { series: 'up{job="payment-service",instance="a"}', values: 0x59 }
      - { series: 'up{job="payment-service",instance="b"}', values: 1x59 }
      - { series: 'up{job="inventory-service"}', values: 1x19 stale _x19 1x19 }
      - { series: 'up{job="other-service"}', values: 0x59 }
    # Only the jobs above are checked: a service without a series is down all the time.
    promql_expr_test:
      - expr: &down |
          sum without (alertname, alertstate) (
            ALERTS{alertname="ServiceDown",alertstate="firing",job=~"(order|payment|inventory|other)-service"})
        eval_time: 21m
      - { expr: *down, eval_time: 40m }
      - expr: *down
        eval_time: 22m
        exp_samples:
          - { labels: '{job="order-service",severity="page"}', value: 1 }
          - { labels: '{job="inventory-service",severity="page"}', value: 1 }

  - name: DatabaseUnavailable
    interval: 1m
    input_series:
      - { series: 'tercet_readiness_check{job="payment-service",check="database"}', values: 1x19 0x19 1x19 }
      - { series: 'tercet_readiness_check{job="order-service",check="outbox"}', values: 0x59 }
    alert_rule_test: [{ alertname: DatabaseUnavailable, eval_time: 21m }, { alertname: DatabaseUnavailable, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DatabaseUnavailable",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{job="payment-service",severity="page"}', value: 1 }

  - name: DependencyUnavailable
    interval: 1m
    input_series:
      - { series: 'tercet_readiness_check{job="order-service",check="outbox"}', values: 1x19 0x19 1x19 }
      - { series: 'tercet_readiness_check{job="payment-service",check="database"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="payment-service",check="work"}', values: 0x59 }
    alert_rule_test: [{ alertname: DependencyUnavailable, eval_time: 24m }, { alertname: DependencyUnavailable, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DependencyUnavailable",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{job="order-service",check="outbox",severity="ticket"}', value: 1 }

  - name: WorkStopped
    interval: 1m
    input_series:
      - { series: 'tercet_readiness_check{job="payment-service",instance="a",check="work"}', values: 1x19 0x19 1x19 }
      - { series: 'tercet_readiness_check{job="payment-service",instance="b",check="work"}', values: 1x59 }
      # Only an outage of Kafka or the processor at the same instance silences it.
      - { series: 'tercet_readiness_check{job="payment-service",instance="a",check="outbox"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="payment-service",instance="a",check="schema"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="payment-service",instance="a",check="gateway"}', values: 1x59 }
      - { series: 'tercet_readiness_check{job="payment-service",instance="c",check="gateway"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="payment-service",instance="c",check="work"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="order-service",instance="d",check="inbox"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="order-service",instance="d",check="work"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="order-service",instance="e",check="webhooks"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="order-service",instance="e",check="work"}', values: 0x59 }
      - { series: 'tercet_readiness_check{job="order-service",check="outbox"}', values: 0x59 }
    alert_rule_test: [{ alertname: WorkStopped, eval_time: 19m }, { alertname: WorkStopped, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="WorkStopped",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{job="payment-service",severity="ticket"}', value: 1 }

  - name: CredentialsRefused
    interval: 1m
    input_series:
      - { series: 'tercet_readiness_check{job="order-service",check="payment-service"}', values: 1x19 0x19 1x19 }
      - { series: 'tercet_readiness_check{job="order-service",check="outbox"}', values: 0x59 }
    alert_rule_test: [{ alertname: CredentialsRefused, eval_time: 20m }, { alertname: CredentialsRefused, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="CredentialsRefused",alertstate="firing"})
        eval_time: 21m
        exp_samples:
          - { labels: '{job="order-service",check="payment-service",severity="page"}', value: 1 }

  - name: CircuitBreakerOpen
    interval: 1m
    input_series:
      - { series: 'tercet_breaker{job="payment-service",peer="card-processor",state="closed"}', values: 1x19 0x19 1x19 }
      - { series: 'tercet_breaker{job="payment-service",peer="card-processor",state="open"}', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: CircuitBreakerOpen, eval_time: 22m }, { alertname: CircuitBreakerOpen, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="CircuitBreakerOpen",alertstate="firing"})
        eval_time: 23m
        exp_samples:
          - { labels: '{job="payment-service",peer="card-processor",severity="page"}', value: 1 }

  - name: CallsFailing
    interval: 1m
    input_series:
      - { series: 'rpc_server_call_duration_seconds_count{job="order-service",rpc_status_code="INTERNAL"}', values: 0+4x19 86+10x19 276x19 }
      - { series: 'rpc_server_call_duration_seconds_count{job="order-service",rpc_status_code="NOT_FOUND"}', values: 0+100x59 }
      # One failed scrape must not delay the alert.
      - { series: 'tercet_build_info{job="order-service"}', values: 1x27 stale 1x30 }
      - { series: 'rpc_server_call_duration_seconds_count{job="other-service",rpc_status_code="INTERNAL"}', values: 0+100x59 }
    alert_rule_test: [{ alertname: CallsFailing, eval_time: 24m }, { alertname: CallsFailing, eval_time: 45m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="CallsFailing",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{job="order-service",severity="page"}', value: 1 }

  - name: CallsShed
    interval: 1m
    input_series:
      - { series: 'tercet_rpc_shed_total{job="order-service"}', values: 0x19 9+9x19 180x19 }
    alert_rule_test: [{ alertname: CallsShed, eval_time: 29m }, { alertname: CallsShed, eval_time: 43m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="CallsShed",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{job="order-service",severity="ticket"}', value: 1 }

  - name: OrdersRefused
    interval: 1m
    input_series:
      - { series: 'tercet_saga_refused_total{reason="busy"}', values: 0x19 9+9x19 180x19 }
      - { series: 'tercet_saga_refused_total{reason="backlog"}', values: 0x59 }
    alert_rule_test: [{ alertname: OrdersRefused, eval_time: 24m }, { alertname: OrdersRefused, eval_time: 43m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="OrdersRefused",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{reason="busy",severity="page"}', value: 1 }

  - name: SagasStuck
    interval: 1m
    input_series:
      - { series: 'tercet_sagas{kind="place-order",status="STUCK"}', values: 0x19 1x19 0x19 }
      - { series: 'tercet_sagas{kind="place-order",status="RUNNING"}', values: 9x59 }
    alert_rule_test: [{ alertname: SagasStuck, eval_time: 24m }, { alertname: SagasStuck, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="SagasStuck",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{kind="place-order",severity="page"}', value: 1 }

  - name: SagaOverdue
    interval: 1m
    input_series:
      - { series: 'tercet_saga_oldest_live_seconds{kind="place-order"}', values: 900x19 901x19 900x19 }
    alert_rule_test: [{ alertname: SagaOverdue, eval_time: 24m }, { alertname: SagaOverdue, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="SagaOverdue",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{kind="place-order",severity="ticket"}', value: 1 }

  - name: OrdersSlow
    interval: 1m
    input_series:
      - { series: 'tercet_saga_duration_seconds_bucket{kind="place-order",outcome="COMPLETED",le="15"}', values: 0+100x19 1950+50x19 3000+100x19 }
      - { series: 'tercet_saga_duration_seconds_bucket{kind="place-order",outcome="COMPLETED",le="60"}', values: 0+100x59 }
      - { series: 'tercet_saga_duration_seconds_bucket{kind="place-order",outcome="COMPLETED",le="+Inf"}', values: 0+100x59 }
    alert_rule_test: [{ alertname: OrdersSlow, eval_time: 29m }, { alertname: OrdersSlow, eval_time: 45m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="OrdersSlow",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: OrdersFailing
    interval: 1m
    input_series:
      - { series: 'tercet_saga_duration_seconds_count{kind="place-order",outcome="COMPENSATED"}', values: 0+2x19 138+100x19 2048+10x19 }
      - { series: 'tercet_saga_duration_seconds_count{kind="place-order",outcome="COMPLETED"}', values: 0x39 20+20x19 }
    alert_rule_test: [{ alertname: OrdersFailing, eval_time: 29m }, { alertname: OrdersFailing, eval_time: 46m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="OrdersFailing",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{severity="page"}', value: 1 }

  - name: OutboxBacklog
    interval: 1m
    input_series:
      - { series: 'tercet_outbox_oldest_pending_seconds{job="payment-service"}', values: 300x19 301x19 300x19 }
    alert_rule_test: [{ alertname: OutboxBacklog, eval_time: 21m }, { alertname: OutboxBacklog, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="OutboxBacklog",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{job="payment-service",severity="ticket"}', value: 1 }

  - name: ConnectorFailing
    interval: 1m
    input_series:
      - { series: 'tercet_outbox_connector_failing{job="payment-service"}', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: ConnectorFailing, eval_time: 21m }, { alertname: ConnectorFailing, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="ConnectorFailing",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{job="payment-service",severity="page"}', value: 1 }

  - name: SlotLagging
    interval: 1m
    input_series:
      - { series: 'tercet_outbox_slot_lag_bytes{job="payment-service"}', values: 1000000000x19 1000000001x19 0x19 }
    alert_rule_test: [{ alertname: SlotLagging, eval_time: 24m }, { alertname: SlotLagging, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="SlotLagging",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{job="payment-service",severity="page"}', value: 1 }

  - name: EventsQuarantined
    interval: 1m
    input_series:
      - { series: 'tercet_outbox_quarantined{job="payment-service"}', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: EventsQuarantined, eval_time: 19m }, { alertname: EventsQuarantined, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="EventsQuarantined",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{job="payment-service",severity="ticket"}', value: 1 }

  - name: DeadLetters
    interval: 1m
    input_series:
      - { series: 'tercet_dead_letters{consumer="sagas"}', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: DeadLetters, eval_time: 19m }, { alertname: DeadLetters, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DeadLetters",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{consumer="sagas",severity="ticket"}', value: 1 }

  - name: ConsumerBehind
    interval: 1m
    input_series:
      - { series: 'tercet_inbox_lag{consumer="sagas"}', values: 1000x19 1001x19 1000x19 }
      - { series: 'tercet_inbox_held_messages{consumer="blocked"}', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: ConsumerBehind, eval_time: 24m }, { alertname: ConsumerBehind, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="ConsumerBehind",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{consumer="sagas",severity="ticket"}', value: 1 }
          - { labels: '{consumer="blocked",severity="ticket"}', value: 1 }

  - name: PaymentOutcomeUnknown
    interval: 1m
    input_series:
      - { series: 'tercet_payment_outcome_unknown_oldest_seconds', values: 600x19 601x19 600x19 }
    alert_rule_test: [{ alertname: PaymentOutcomeUnknown, eval_time: 21m }, { alertname: PaymentOutcomeUnknown, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="PaymentOutcomeUnknown",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="page"}', value: 1 }

  - name: RefundsFailed
    interval: 1m
    input_series:
      - { series: 'tercet_payment_refunds_failed', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: RefundsFailed, eval_time: 21m }, { alertname: RefundsFailed, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RefundsFailed",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: RefundPendingForDays
    interval: 1m
    input_series:
      - { series: 'tercet_payment_refund_pending_oldest_seconds', values: 259200x19 259201x19 0x19 }
    alert_rule_test: [{ alertname: RefundPendingForDays, eval_time: 21m }, { alertname: RefundPendingForDays, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RefundPendingForDays",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: OrdersUnclaimed
    interval: 1m
    input_series:
      - { series: 'tercet_order_unclaimed_oldest_seconds', values: 259200x19 259201x19 0x19 }
    alert_rule_test: [{ alertname: OrdersUnclaimed, eval_time: 21m }, { alertname: OrdersUnclaimed, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="OrdersUnclaimed",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: OrdersUnshipped
    interval: 1m
    input_series:
      - { series: 'tercet_order_unshipped_oldest_seconds', values: 432000x19 432001x19 0x19 }
    alert_rule_test: [{ alertname: OrdersUnshipped, eval_time: 21m }, { alertname: OrdersUnshipped, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="OrdersUnshipped",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: WebhooksUndelivered
    interval: 1m
    input_series:
      - { series: 'tercet_webhook_undelivered_oldest_seconds', values: 3600x19 3601x19 0x19 }
    alert_rule_test: [{ alertname: WebhooksUndelivered, eval_time: 21m }, { alertname: WebhooksUndelivered, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="WebhooksUndelivered",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: DisputesOpen
    interval: 1m
    input_series:
      - { series: 'tercet_payment_disputes_open', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: DisputesOpen, eval_time: 21m }, { alertname: DisputesOpen, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DisputesOpen",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: ProcessorEventsLate
    interval: 1m
    input_series:
      - { series: 'tercet_payment_processor_events_lag_seconds', values: 7200x19 7201x19 7200x19 }
    alert_rule_test: [{ alertname: ProcessorEventsLate, eval_time: 21m }, { alertname: ProcessorEventsLate, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="ProcessorEventsLate",alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: OrderHistoryGaps
    interval: 1m
    input_series:
      - { series: 'tercet_order_history_gaps', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: OrderHistoryGaps, eval_time: 24m }, { alertname: OrderHistoryGaps, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="OrderHistoryGaps",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: AuditFindings
    interval: 1m
    input_series:
      - { series: 'tercet_audit_violations{invariant="LEDGER_SUMS_TO_ZERO"}', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: AuditFindings, eval_time: 19m }, { alertname: AuditFindings, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="AuditFindings",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{invariant="LEDGER_SUMS_TO_ZERO",severity="ticket"}', value: 1 }

  - name: AuditViolations
    interval: 1m
    input_series:
      - { series: 'tercet_audit_violations{invariant="UNDATED"}', values: 0x19 1x19 0x19 }
      - { series: 'tercet_audit_violations{invariant="OLD"}', values: 0x19 1x19 0x19 }
      - { series: 'tercet_audit_oldest_finding_timestamp_seconds{invariant="OLD"}', values: -90000x59 }
      - { series: 'tercet_audit_findings_amount{invariant="OLD",currency="EUR"}', values: 19x59 }
      - { series: 'tercet_audit_violations{invariant="LARGE"}', values: 0x19 1x19 0x19 }
      - { series: 'tercet_audit_oldest_finding_timestamp_seconds{invariant="LARGE"}', values: 600x59 }
      - { series: 'tercet_audit_findings_amount{invariant="LARGE",currency="EUR"}', values: 100x59 }
      - { series: 'tercet_audit_violations{invariant="YOUNG_AND_SMALL"}', values: 0x19 1x19 0x19 }
      - { series: 'tercet_audit_oldest_finding_timestamp_seconds{invariant="YOUNG_AND_SMALL"}', values: 600x59 }
      - { series: 'tercet_audit_findings_amount{invariant="YOUNG_AND_SMALL",currency="EUR"}', values: 99x59 }
    alert_rule_test: [{ alertname: AuditViolations, eval_time: 19m }, { alertname: AuditViolations, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="AuditViolations",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{invariant="UNDATED",severity="page"}', value: 1 }
          - { labels: '{invariant="OLD",severity="page"}', value: 1 }
          - { labels: '{invariant="LARGE",severity="page"}', value: 1 }

  - name: AuditIncomplete
    interval: 1m
    input_series:
      - { series: 'tercet_audit_sources_left_out', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: AuditIncomplete, eval_time: 19m }, { alertname: AuditIncomplete, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="AuditIncomplete",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{severity="ticket"}', value: 1 }

  - name: DatabaseMarked
    interval: 1m
    input_series:
      - { series: 'tercet_readiness_check{job="order",check="recovery"}', values: 1x19 0x19 1x19 }
    alert_rule_test:
      - { alertname: DatabaseMarked, eval_time: 19m }
      - { alertname: DependencyUnavailable, eval_time: 39m }
      - { alertname: DatabaseMarked, eval_time: 40m }
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DatabaseMarked",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{job="order",severity="page"}', value: 1 }

  - name: StockAwaitsRecovery
    interval: 1m
    input_series:
      - { series: 'tercet_inventory_awaits_recovery', values: 0x19 1x19 0x19 }
    alert_rule_test: [{ alertname: StockAwaitsRecovery, eval_time: 19m }, { alertname: StockAwaitsRecovery, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="StockAwaitsRecovery",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{severity="page"}', value: 1 }

  - name: SettlementDiffers
    interval: 1m
    input_series:
      - { series: 'tercet_settlement_movements{result="duplicate"}', values: 0x19 1x19 0x19 }
      - { series: 'tercet_settlement_movements{result="matched"}', values: 9x59 }
    alert_rule_test: [{ alertname: SettlementDiffers, eval_time: 19m }, { alertname: SettlementDiffers, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="SettlementDiffers",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{result="duplicate",severity="ticket"}', value: 1 }

  - name: ScheduledCheckOverdue
    interval: 1m
    input_series:
      - { series: 'node_textfile_mtime_seconds{file="/metrics/tercet-audit.prom"}', values: -92430x39 2400x19 }
      - { series: 'tercet_job_finished_timestamp_seconds{command="archive"}', values: -92430x39 2400x19 }
      - { series: 'tercet_job_finished_timestamp_seconds{command="full-audit"}', values: -690030x39 -200000x19 }
      - { series: 'node_textfile_mtime_seconds{file="/metrics/apt.prom"}', values: -999999x59 }
    alert_rule_test: [{ alertname: ScheduledCheckOverdue, eval_time: 19m }, { alertname: ScheduledCheckOverdue, eval_time: 40m }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="ScheduledCheckOverdue",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{file="/metrics/tercet-audit.prom",severity="ticket"}', value: 1 }
          - { labels: '{command="archive",severity="ticket"}', value: 1 }
          - { labels: '{command="full-audit",severity="ticket"}', value: 1 }
