# For `make k8s-e2e`: small enough for one node with two cores.
dnsCacheSeconds: 6
env: { AUTH_INSECURE: unauthenticated }
networkPolicy:
  shopFrom: [{ podSelector: { matchLabels: { app.kubernetes.io/name: shop } } }]
  # The test reads the metrics through the API server, whose address it does not know.
  monitoringFrom: [{ ipBlock: { cidr: 0.0.0.0/0 } }]
order:
  env: { ORDER_SEED_DEMO: true, ORDER_DATABASE_CONNECTIONS: 8 }
  resources: { requests: { cpu: 50m } }
payment:
  env: { PAYMENT_DATABASE_CONNECTIONS: 8 }
  resources: { requests: { cpu: 50m } }
inventory:
  env: { INVENTORY_SEED_DEMO: true, INVENTORY_DATABASE_CONNECTIONS: 8 }
  resources: { requests: { cpu: 50m } }
toolbox: { enabled: true }
