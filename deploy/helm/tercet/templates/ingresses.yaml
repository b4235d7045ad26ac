{{/* Takes (list $ INGRESS_VALUES COMPONENT PORT_NAME PATH). */}}
{{- define "tercet.ingress" }}
{{- $root := index . 0 }}{{ $it := index . 1 }}{{ $component := index . 2 }}
{{- $name := printf "%s-%s" (include "tercet.name" $root) $component }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels:
    {{- include "tercet.labels" (list $root $component) | nindent 4 }}
  annotations: {{ toJson $it.annotations }}
spec:
  {{- with $it.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $it.tlsSecret }}
  tls: [{ hosts: [{{ quote $it.host }}], secretName: {{ quote . }} }]
  {{- end }}
  rules:
    - host: {{ quote $it.host }}
      http:
        paths:
          - path: {{ index . 4 | quote }}
            pathType: Prefix
            backend: { service: { name: {{ $name }}, port: { name: {{ index . 3 }} } } }
{{- end }}

{{- with .Values.console }}
{{- if and .enabled .ingress.enabled }}
{{- range $service, $_ := include "tercet.services" $ | fromYaml }}
{{- if not (include "tercet.access" (list $ $service) | fromYaml).hasTokens }}
{{- fail (printf "console.ingress would make every visitor an operator: %s-service has no authentication. Set AUTH_OIDC_ISSUER in env; see docs/operate/access.md" $service) }}
{{- end }}
{{- end }}
{{- if not (or .ingress.tlsSecret (eq (include "tercet.access" (list $ "console") | fromYaml).allowed "plaintext-tokens")) }}
{{- fail "console.ingress would get tokens in clear text. Set console.ingress.tlsSecret, or console.env.AUTH_INSECURE=plaintext-tokens if the ingress controller has a certificate of its own" }}
{{- end }}
{{- include "tercet.ingress" (list $ .ingress "console" "http" (.pathPrefix | default "/")) }}
{{- end }}
{{- end }}

{{- with .Values.payment.webhooks }}
{{- if and .enabled .ingress.enabled }}
{{- include "tercet.ingress" (list $ .ingress "payment" "webhooks" "/webhooks/card-processor") }}
{{- end }}
{{- end }}
