{{- range $key, $kind := include "tercet.schedules" . | fromYaml }}
{{- $schedule := get $.Values.schedules $key }}
{{- if $schedule.enabled }}
{{- $it := include "tercet.operator" $ | fromYaml }}
{{- if eq $key "archive" }}
{{- $it = dict "env" dict "files" dict "claim" (required "schedules.archive.claim must name a PersistentVolumeClaim: the files are the only copy of the archived rows" $schedule.claim) }}
{{- range $service, $_ := include "tercet.services" $ | fromYaml }}
{{- $_ = set $it.files (print (upper $service) "_MIGRATE_URL_FILE") (get $.Values $service).database.migrateUrl }}
{{- end }}
{{- end }}
{{- with $.Values.schedules.pushgatewayUrl }}
{{- /* With the labels by which the rules select. Without them, releases would also replace each other's metrics. */}}
{{- $url := print (trimSuffix "/" .) (contains "/metrics/job/" . | ternary "" "/metrics/job/tercet") }}
{{- $_ := set $it.env "TERCET_PUSHGATEWAY_URL" (printf "%s/namespace/%s/helm_release/%s" $url $.Release.Namespace $.Release.Name) }}
{{- end }}
{{- $command := concat (list "tercet") $kind.words $schedule.arguments }}
{{- $it = merge $it (dict "root" $ "component" $kind.name "own" $.Values.schedules "spec" "restartPolicy: Never" "container" (print "command: " (toJson $command))) }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- /* A CronJob's name has at most 52 characters. */}}
  name: {{ include "tercet.name" $ | trunc 41 | trimSuffix "-" }}-{{ $kind.name }}
  labels:
    {{- include "tercet.labels" (list $ $kind.name) | nindent 4 }}
spec:
  schedule: {{ quote $schedule.cron }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A finding fails the job, and a second run would find it again.
      backoffLimit: 0
      activeDeadlineSeconds: {{ $.Values.schedules.deadlineSeconds }}
      template:
        {{- include "tercet.pod" $it | nindent 8 }}
{{- end }}
{{- end }}
