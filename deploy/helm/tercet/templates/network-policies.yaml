{{- if .Values.networkPolicy.enabled }}
{{- $policy := .Values.networkPolicy }}
{{- $required := dict "shopFrom" "order-service" }}
{{- if or .Values.payment.webhooks.enabled (and .Values.console.enabled .Values.console.ingress.enabled) }}
{{- $_ := set $required "ingressFrom" "the console and the webhooks" }}
{{- end }}
{{- if or .Values.prometheus.podMonitor .Values.prometheus.rules }}{{ $_ := set $required "monitoringFrom" "the metrics" }}{{ end }}
{{- range $list, $target := $required }}
{{- if not (hasKey $policy $list) }}
{{- fail (printf "networkPolicy.%s must list the NetworkPolicy peers that may reach %s, or be [] for nobody; see docs/operate/deploy.md" $list $target) }}
{{- end }}
{{- end }}
{{- $policy = merge (deepCopy $policy) (dict "ingressFrom" list "monitoringFrom" list) }}
{{- $release := dict "app.kubernetes.io/name" "tercet" "app.kubernetes.io/instance" .Release.Name }}
{{- $callers := dict "key" "app.kubernetes.io/component" "operator" "In" "values" (list "order" "console" "toolbox" "test") }}
{{- $ours := list (dict "podSelector" (dict "matchLabels" $release "matchExpressions" (list $callers))) }}
{{- $admin := concat $ours $policy.monitoringFrom }}
{{- $admitted := dict "console" (dict "http" $policy.ingressFrom) }}
{{- $_ := set $admitted "order" (dict "grpc" (concat $ours $policy.shopFrom) "http" $policy.shopFrom "admin" $admin) }}
{{- $_ = set $admitted "payment" (dict "grpc" $ours "admin" $admin "webhooks" $policy.ingressFrom) }}
{{- $_ = set $admitted "inventory" (dict "grpc" $ours "admin" $admin) }}
{{- range $component, $ports := $admitted }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "tercet.name" $ }}-{{ $component }}
  labels:
    {{- include "tercet.labels" (list $ $component) | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tercet.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- range $port, $peers := $ports }}
    {{- /* A rule without peers would admit everybody. */}}
    {{- if $peers }}
    - ports: [{ port: {{ $port }} }]
      from: {{ toJson $peers }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
