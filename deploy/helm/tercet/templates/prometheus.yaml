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
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
