# Three Kafka brokers and Tercet's user, by Strimzi.
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata:
  name: brokers
  labels: { strimzi.io/cluster: kafka }
spec:
  replicas: 3
  roles: [controller, broker]
  storage: { type: persistent-claim, size: 50Gi }
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: kafka
spec:
  kafka:
    listeners:
      - { name: tls, port: 9093, type: internal, tls: true, authentication: { type: scram-sha-512 } }
    authorization: { type: simple }
    config:
      auto.create.topics.enable: false
      default.replication.factor: 3
      offsets.topic.replication.factor: 3
      min.insync.replicas: 2
  entityOperator:
    userOperator: {}
---
# One user for all programs. docs/operate/connect.md lists the ACLs that each needs.
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata:
  name: tercet
  labels: { strimzi.io/cluster: kafka }
spec:
  authentication: { type: scram-sha-512 }
  authorization:
    type: simple
    acls:
      - resource: { type: topic, name: tercet., patternType: prefix }
        operations: [Create, DescribeConfigs, Read, Write]
      - resource: { type: group, name: tercet., patternType: prefix }
        operations: [Read]
