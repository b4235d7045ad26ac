apiVersion: v2
name: tercet
description: The order, payment and inventory services and their console. PostgreSQL and Kafka are yours.
version: 0.2.0
appVersion: 0.2.0
# The first version in which a pod's preStop hook can sleep by default.
kubeVersion: ">=1.30.0-0"
