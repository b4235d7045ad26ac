{{- if .Values.toolbox.enabled }}
{{- $it := merge (include "tercet.operator" . | fromYaml) (dict "root" . "component" "toolbox" "own" .Values.toolbox) }}
{{- $_ := set $it "container" "command: [sleep, infinity]" }}
{{- $_ = set $it "spec" "terminationGracePeriodSeconds: 1" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "tercet.name" . }}-toolbox
  labels:
    {{- include "tercet.labels" (list . "toolbox") | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "tercet.selector" (list . "toolbox") | nindent 6 }}
  template:
    {{- include "tercet.pod" $it | nindent 4 }}
{{- end }}
