{{- define "tercet.service.container" -}}
command: [{{ .service }}-service]
ports:
  - { name: grpc, containerPort: {{ .ports.grpc }} }
  - { name: admin, containerPort: {{ .ports.admin }} }
  {{- if eq .service "order" }}
  - { name: http, containerPort: 8081 }
  {{- end }}
  {{- if (.own.webhooks).enabled }}
  - { name: webhooks, containerPort: 8091 }
  {{- end }}
# /healthz succeeds while the database is away: a restart would not bring it back.
startupProbe: { httpGet: { path: /healthz, port: admin }, periodSeconds: 1, failureThreshold: 60 }
livenessProbe: { httpGet: { path: /healthz, port: admin }, timeoutSeconds: 5, failureThreshold: 3 }
readinessProbe: { httpGet: { path: /readyz, port: admin }, periodSeconds: 2, timeoutSeconds: 2 }
# New connections arrive until every node knows that the pod leaves.
lifecycle: { preStop: { sleep: { seconds: 5 } } }
{{- end }}

{{- define "tercet.service.spec" -}}
# The sleep, and more than SHUTDOWN_GRACE_SECONDS (20).
terminationGracePeriodSeconds: 30
topologySpreadConstraints:
  {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
  - topologyKey: {{ . }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    matchLabelKeys: [pod-template-hash]
    labelSelector:
      matchLabels:
        {{- include "tercet.selector" (list $.root $.service) | nindent 8 }}
  {{- end }}
{{- end }}

{{- range $service, $ports := include "tercet.services" . | fromYaml }}
{{- include "tercet.service.checkAccess" (list $ $service) }}
{{- $own := get $.Values $service }}
{{- $name := printf "%s-%s" (include "tercet.name" $) $service }}
{{- $it := dict "root" $ "component" $service "service" $service "ports" $ports "own" $own }}
{{- $_ := merge $it (include "tercet.settings" (list $ $service) | fromYaml) }}
{{- $_ = set $it "container" (include "tercet.service.container" $it) }}
{{- $_ = set $it "spec" (include "tercet.service.spec" $it) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "tercet.labels" (list $ $service) | nindent 4 }}
spec:
  {{- if $own.autoscaling.enabled }}
  {{- /* The present number: an upgrade that removes the field would set it to 1. */}}
  replicas: {{ lookup "apps/v1" "Deployment" $.Release.Namespace $name | dig "spec" "replicas" 0 | max $own.autoscaling.minReplicas }}
  {{- else }}
  replicas: {{ $own.replicas }}
  {{- end }}
  minReadySeconds: {{ $.Values.dnsCacheSeconds }}
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels:
      {{- include "tercet.selector" (list $ $service) | nindent 6 }}
  template:
    {{- include "tercet.pod" $it | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels:
    {{- include "tercet.labels" (list $ $service) | nindent 4 }}
spec:
  maxUnavailable: 1
  # Otherwise an outage of the database would block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "tercet.selector" (list $ $service) | nindent 6 }}
{{- if $own.autoscaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels:
    {{- include "tercet.labels" (list $ $service) | nindent 4 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ $name }} }
  minReplicas: {{ $own.autoscaling.minReplicas }}
  maxReplicas: {{ $own.autoscaling.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: {{ $own.autoscaling.cpuPercent }} }
{{- end }}
{{- end }}
