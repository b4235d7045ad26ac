{{- $labels := merge (include "tercet.labels" (list . "monitoring") | fromYaml) .Values.prometheus.labels }}
{{- if .Values.prometheus.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "tercet.name" . }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: tercet, app.kubernetes.io/instance: {{ quote .Release.Name }} }
  podMetricsEndpoints:
    - port: admin
      interval: 15s
      # The alerts expect one job for each service, with its name.
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          targetLabel: job
          replacement: $1-service
        - { targetLabel: helm_release, replacement: {{ quote .Release.Name }} }
{{- end }}
{{- if .Values.prometheus.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "tercet.name" . }}
  labels: {{ toJson $labels }}
spec:
  {{- $groups := (.Files.Get "files/alerts.yml" | fromYaml).groups }}
  {{- /* Only the chart knows which commands should have a result. */}}
  {{- $never := list }}
  {{- range $key, $kind := include "tercet.schedules" . | fromYaml }}
  {{- if and (get $.Values.schedules $key).enabled $.Values.schedules.pushgatewayUrl }}
  {{- $rule := dict "alert" "ScheduledCheckOverdue" "for" $kind.overdue "labels" (dict "severity" "ticket") }}
  {{- $_ := set $rule "expr" (printf "absent(tercet_job_finished_timestamp_seconds{command=%q})" $kind.name) }}
  {{- $_ = set $rule "annotations" (dict "summary" "A scheduled command does not run" "description" (print $kind.name " has no result.") "runbook_url" "docs/runbooks/ScheduledCheckOverdue.md") }}
  {{- $never = append $never $rule }}
  {{- end }}
  {{- end }}
  {{- with $never }}{{ $groups = append $groups (dict "name" "tercet-schedules" "rules" .) }}{{ end }}
  {{- /* Each rule sees only this release, or a healthy one would hide this one's outage. */}}
  {{- $own := dict "namespace" .Release.Namespace }}
  {{- if .Values.prometheus.podMonitor }}{{ $_ := set $own "helm_release" .Release.Name }}{{ end }}
  {{- $matchers := "" }}
  {{- range $label, $value := $own }}{{ $matchers = printf "%s%s=%q," $matchers $label $value }}{{ end }}
  {{- range $groups }}
  {{- range .rules }}
  {{- $expr := regexReplaceAll `\b(tercet_\w+)([^\w{]|$)` .expr "${1}{}${2}" }}
  {{- $expr = regexReplaceAll `\b(rpc_server_\w+)\[` $expr "${1}{}[" }}
  {{- $_ := set . "expr" (regexReplaceAll `\b(up|tercet_\w+|rpc_server_\w+|node_\w+)\{` $expr (print "${1}{" $matchers)) }}
  {{- $_ = merge .labels $own }}
  {{- end }}
  {{- end }}
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
