{{/*
The template of a pod with one container, at the `restricted` Pod Security level. Takes a dict:
  root, component
  own        the component's values, with env, files and resources
  env, files the chart's variables; the user's replace them
  container, spec   further fields, as YAML
  claim      a PersistentVolumeClaim for /archive
*/}}
{{- define "tercet.pod" -}}
{{- $values := .root.Values }}
{{- $env := dict "KAFKA_BROKERS" $values.kafka.brokers "TOPIC_PREFIX" $values.kafka.topicPrefix }}
{{- $files := dict }}
{{- range list . $values .own }}
{{- range $name, $value := .env }}{{ $_ := set $env $name $value }}{{ end }}
{{- range $name, $source := .files }}{{ $_ := set $files $name $source }}{{ end }}
{{- end -}}
metadata:
  labels:
    {{- include "tercet.labels" (list .root .component) | nindent 4 }}
  {{- with $values.pod.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  # A Service's variables, such as TERCET_ORDER_PORT, would be read as settings.
  enableServiceLinks: false
  {{- $pod := deepCopy $values.pod }}
  {{- /* OpenShift gives each namespace a range of ids, and refuses the image's own. */}}
  {{- if .root.Capabilities.APIVersions.Has "security.openshift.io/v1" }}
  {{- range $field, $id := $pod.securityContext }}
  {{- if eq (toString $id) "10001" }}{{ $_ := unset $pod.securityContext $field }}{{ end }}
  {{- end }}
  {{- end }}
  {{- range $field := list "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" "securityContext" }}
  {{- with get $pod $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- with $values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- .spec | default "" | nindent 2 }}
  containers:
    - name: {{ .component }}
      image: "{{ $values.image.repository }}:{{ $values.image.tag | default .root.Chart.AppVersion }}"
      imagePullPolicy: {{ $values.image.pullPolicy }}
      {{- .container | nindent 6 }}
      env:
        {{- range $name, $value := $env }}
        {{- /* As JSON, a large number gets no exponent. Kubernetes would expand $(NAME). */}}
        - name: {{ quote $name }}
          value: {{ ternary (toString $value) (toJson $value) (kindIs "string" $value) | replace "$" "$$" | quote }}
        {{- end }}
        {{- range $name, $_ := $files }}
        - name: {{ quote $name }}
          value: /run/tercet/{{ $name }}
        {{- end }}
      resources: {{ toJson (.own.resources | default $values.jobs.resources) }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - { name: tmp, mountPath: /tmp }
        {{- if .claim }}
        - { name: archive, mountPath: /archive }
        {{- end }}
        {{- if $files }}
        - { name: secrets, mountPath: /run/tercet, readOnly: true }
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    {{- with .claim }}
    - { name: archive, persistentVolumeClaim: { claimName: {{ quote . }} } }
    {{- end }}
    {{- with $files }}
    # Files, unlike variables, follow a changed Secret.
    - name: secrets
      projected:
        defaultMode: 0440
        sources:
          {{- range $name, $it := . }}
          - secret: { name: {{ quote $it.secret }}, items: [{ key: {{ quote $it.key }}, path: {{ quote $name }} }] }
          {{- end }}
    {{- end }}
{{- end }}

{{/* As YAML: the env and files of a service. Takes (list $ SERVICE). */}}
{{- define "tercet.settings" -}}
{{- $root := first . }}{{ $service := last . }}{{ $own := get $root.Values $service }}
{{- $all := include "tercet.services" $root | fromYaml }}{{ $prefix := upper $service }}
env:
  {{ $prefix }}_GRPC_ADDR: "[::]:{{ (get $all $service).grpc }}"
  {{ $prefix }}_ADMIN_ADDR: "[::]:{{ (get $all $service).admin }}"
  {{ $prefix }}_MIGRATE: "off"
  OUTBOX_PUBLISHER: {{ $own.outboxPublisher }}
  {{- if eq $service "order" }}
  ORDER_HTTP_ADDR: "[::]:8081"
  {{- if not (include "tercet.access" . | fromYaml).hasTokens }}
  {{- $name := print (include "tercet.name" $root) "-order" }}{{ $long := print $name "." $root.Release.Namespace }}
  ORDER_HTTP_HOSTS: {{ $name }},{{ $long }},{{ $long }}.svc,{{ $long }}.svc.cluster.local
  {{- end }}
  {{- range $participant, $ports := omit $all "order" }}
  ORDER_{{ upper $participant }}_URL: {{ $root.Values.grpcScheme }}://{{ include "tercet.name" $root }}-{{ $participant }}-pods:{{ $ports.grpc }}
  {{- end }}
  {{- end }}
  {{- with $own.processor }}
  PAYMENT_GATEWAY_URL: {{ quote .url }}
  {{- end }}
  {{- if ($own.webhooks).enabled }}
  PAYMENT_WEBHOOK_ADDR: "[::]:8091"
  {{- end }}
files:
  {{ $prefix }}_DATABASE_URL_FILE: {{ toJson $own.database.url }}
  {{- with $own.processor }}
  PAYMENT_GATEWAY_KEY_FILE: {{ toJson .key }}
  {{- end }}
  {{- if ($own.webhooks).enabled }}
  PAYMENT_WEBHOOK_SECRET_FILE: {{ toJson $own.webhooks.signingSecret }}
  {{- end }}
{{- end }}

{{/* As YAML: the env and files of an operator's commands. */}}
{{- define "tercet.operator" -}}
{{- $processor := .Values.payment.processor }}{{ $services := include "tercet.services" . | fromYaml }}
env:
  {{- include "tercet.urls" . | nindent 2 }}
  PAYMENT_GATEWAY_URL: {{ quote $processor.url }}
  {{- range $service, $ports := $services }}
  {{ upper $service }}_ADMIN_ADDR: {{ include "tercet.name" $ }}-{{ $service }}:{{ $ports.admin }}
  {{- end }}
files:
  PAYMENT_GATEWAY_KEY_FILE: {{ toJson ($processor.readKey | default $processor.key) }}
  {{- range $service, $_ := $services }}
  {{ upper $service }}_DATABASE_URL_FILE: {{ toJson (get $.Values $service).database.url }}
  {{- end }}
{{- end }}
