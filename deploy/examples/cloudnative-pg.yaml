# PostgreSQL for the three databases, by CloudNativePG. A commit waits for one of the two standbys.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: postgres
spec:
  instances: 3
  postgresql:
    synchronous:
      method: any
      number: 1
      dataDurability: required
      # Promotes a standby only if it is known to have every acknowledged commit.
      failoverQuorum: true
    parameters:
      # For two instances of each service, one more during an upgrade, and the tools.
      max_connections: "350"
      # After a checkpoint, the log has a copy of each page that is changed.
      wal_compression: lz4
  storage:
    size: 50Gi
  resources:
    requests: { cpu: "2", memory: 4Gi }
    limits: { memory: 4Gi }
