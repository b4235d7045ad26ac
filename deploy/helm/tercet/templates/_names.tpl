{{/* The release's name in the names of its objects. It leaves room for the longest suffix. */}}
{{- define "tercet.name" -}}
{{ .Release.Name | trunc 44 | trimSuffix "-" }}
{{- end }}

{{/* The services and their ports. */}}
{{- define "tercet.services" -}}
order: { grpc: 50051, admin: 9101 }
payment: { grpc: 50052, admin: 9102 }
inventory: { grpc: 50053, admin: 9103 }
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "tercet.selector" -}}
app.kubernetes.io/name: tercet
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "tercet.labels" -}}
{{ include "tercet.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* As YAML: the variables with which a client finds the services. */}}
{{- define "tercet.urls" -}}
{{- range $service, $ports := include "tercet.services" . | fromYaml }}
TERCET_{{ upper $service }}_URL: {{ $.Values.grpcScheme }}://{{ include "tercet.name" $ }}-{{ $service }}:{{ $ports.grpc }}
{{- end }}
{{- end }}

{{/* The scheduled commands by their key in the values: the name in their metrics, their words, and when one is overdue. */}}
{{- define "tercet.schedules" -}}
audit: { name: audit, words: [audit], overdue: 26h }
fullAudit: { name: full-audit, words: [audit], overdue: 8d }
reconcile: { name: reconcile, words: [reconcile, --fetch], overdue: 26h }
archive: { name: archive, words: [archive, --to=/archive, --yes], overdue: 26h }
{{- end }}
