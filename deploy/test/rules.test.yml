# For `promtool test rules`, with the rules of the release tercet in the namespace production.
rule_files: [rules.yml]

tests:
  - name: healthy releases do not hide the one that is down
    interval: 1m
    input_series:
      - { series: 'up{job="order-service",namespace="production",helm_release="tercet"}', values: 0x9 }
      - { series: 'up{job="payment-service",namespace="production",helm_release="tercet"}', values: 1x9 }
      - { series: 'up{job="order-service",namespace="staging",helm_release="tercet"}', values: 1x9 }
      - { series: 'up{job="inventory-service",namespace="production",helm_release="canary"}', values: 1x9 }
      - { series: 'tercet_sagas{status="STUCK",kind="place-order",namespace="staging",helm_release="tercet"}', values: 1x9 }
    promql_expr_test:
      - expr: sum by (alertname, job, namespace) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="ServiceDown",job="order-service",namespace="production"}', value: 1 }
          - { labels: '{alertname="ServiceDown",job="inventory-service",namespace="production"}', value: 1 }
