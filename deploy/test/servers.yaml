# One PostgreSQL, one Kafka broker and the card processor's simulator, for `make k8s-e2e`. They keep no data.
apiVersion: v1
kind: Pod
metadata: { name: postgres, labels: { server: postgres } }
spec:
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1
  containers:
    - name: postgres
      image: postgres:17
      args: [-c, max_connections=400]
      env: [{ name: POSTGRES_PASSWORD, valueFrom: { secretKeyRef: { name: postgres, key: password } } }]
      resources: { requests: { cpu: 200m } }
      readinessProbe: { exec: { command: [pg_isready, --host=127.0.0.1, --username=postgres] }, periodSeconds: 2, timeoutSeconds: 10, failureThreshold: 30 }
---
apiVersion: v1
kind: Service
metadata: { name: postgres }
spec: { selector: { server: postgres }, ports: [{ port: 5432 }] }
---
apiVersion: v1
kind: Pod
metadata: { name: kafka, labels: { server: kafka } }
spec:
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1
  containers:
    - name: kafka
      image: apache/kafka:4.3.1
      env:
        - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        - { name: KAFKA_NODE_ID, value: "1" }
        - { name: KAFKA_PROCESS_ROLES, value: "broker,controller" }
        - { name: KAFKA_CONTROLLER_QUORUM_VOTERS, value: "1@localhost:9093" }
        - { name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER }
        - { name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092,CONTROLLER://:9093" }
        - { name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://$(POD_IP):9092" }
        - { name: KAFKA_AUTO_CREATE_TOPICS_ENABLE, value: "false" }
        - { name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR, value: "1" }
        - { name: KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS, value: "3" }
        - { name: KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS, value: "0" }
        - { name: KAFKA_HEAP_OPTS, value: -Xms256m -Xmx512m }
      resources: { requests: { cpu: 200m } }
      readinessProbe: { tcpSocket: { port: 9092 }, periodSeconds: 2 }
---
apiVersion: v1
kind: Service
metadata: { name: kafka }
spec: { selector: { server: kafka }, ports: [{ port: 9092 }] }
---
apiVersion: v1
kind: Pod
metadata: { name: gateway-sim, labels: { server: gateway-sim } }
spec:
  enableServiceLinks: false
  containers:
    - name: gateway-sim
      image: PREFIX/tercet-gateway-sim:current
      command: [gateway-sim]
      env:
        - { name: GATEWAY_ADDR, value: "[::]:8090" }
        - { name: AUTH_INSECURE, value: unauthenticated }
        - { name: GATEWAY_DATA_DIR, value: /var/lib/gateway-sim }
      resources: { requests: { cpu: 50m } }
      readinessProbe: { tcpSocket: { port: 8090 }, periodSeconds: 2 }
---
apiVersion: v1
kind: Service
metadata: { name: gateway-sim }
spec: { selector: { server: gateway-sim }, ports: [{ port: 8090 }] }
