{{- define "tercet.console.container" -}}
{{- $isHttps := (include "tercet.access" (list . "console") | fromYaml).hasTls }}
{{- $probe := dict "httpGet" (dict "path" "/healthz" "port" "http" "scheme" (ternary "HTTPS" "HTTP" $isHttps)) "timeoutSeconds" 5 -}}
command: [tercet, console]
ports: [{ name: http, containerPort: 8080 }]
livenessProbe: {{ toJson $probe }}
readinessProbe: {{ toJson (set $probe "periodSeconds" 2) }}
{{- end }}

{{- with .Values.console }}
{{- if .enabled }}
{{- include "tercet.console.checkAccess" $ }}
{{- $name := print (include "tercet.name" $) "-console" }}
{{- $env := include "tercet.urls" $ | fromYaml }}
{{- $_ := set $env "CONSOLE_ADDR" "[::]:8080" }}
{{- $_ = set $env "CONSOLE_HOSTS" (compact (list $name .ingress.host) | join ",") }}
{{- with .pathPrefix }}{{ $_ = set $env "CONSOLE_PATH_PREFIX" . }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "tercet.labels" (list $ "console") | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "tercet.selector" (list $ "console") | nindent 6 }}
  template:
    {{- include "tercet.pod" (dict "root" $ "component" "console" "own" . "env" $env "container" (include "tercet.console.container" $)) | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "tercet.labels" (list $ "console") | nindent 4 }}
spec:
  selector:
    {{- include "tercet.selector" (list $ "console") | nindent 4 }}
  ports: [{ name: http, port: 8080, targetPort: http }]
{{- end }}
{{- end }}
