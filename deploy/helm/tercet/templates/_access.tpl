{{/* As YAML: what protects the ports of a service or of the console, by its variables. Takes (list $ COMPONENT). */}}
{{- define "tercet.access" -}}
{{- $values := (first .).Values }}{{ $own := get $values (last .) }}{{ $set := dict }}
{{- range list $values $own }}
{{- range $name, $value := .env }}{{ $_ := set $set $name (toString $value) }}{{ end }}
{{- range $name, $_ := .files }}{{ $_ = set $set $name "file" }}{{ end }}
{{- end }}
{{- $isOptional := has (get $set "GRPC_TLS_REQUIRE_CLIENT_CERT" | lower) (list "false" "no" "off" "0") }}
allowed: {{ get $set "AUTH_INSECURE" | lower | quote }}
hasTokens: {{ or $set.AUTH_OIDC_ISSUER $set.AUTH_JWKS_FILE | empty | not }}
hasCertificates: {{ or $set.AUTH_CERTIFICATE_ROLES (and $set.GRPC_TLS_CLIENT_CA_FILE (not $isOptional)) | empty | not }}
hasTls: {{ get $set (eq (last .) "console" | ternary "CONSOLE_TLS_CERT_FILE" "GRPC_TLS_CERT_FILE") | empty | not }}
{{- end }}

{{/* Fails if the service would refuse to start, so that no job runs and no pod changes. Takes (list $ SERVICE). */}}
{{- define "tercet.service.checkAccess" -}}
{{- $access := include "tercet.access" . | fromYaml }}
{{- if not (or $access.hasTokens $access.hasCertificates) }}
{{- if ne $access.allowed "unauthenticated" }}
{{- fail (printf "%s-service has no authentication, so anyone who reaches it could call everything. Set env.AUTH_OIDC_ISSUER, or env.AUTH_INSECURE=unauthenticated if only trusted callers can reach it; see docs/operate/deploy.md" (last .)) }}
{{- end }}
{{- else if and (not $access.hasTls) (ne $access.allowed "plaintext-tokens") }}
{{- fail (printf "%s-service would get tokens in clear text. Set grpcScheme=https and its GRPC_TLS_CERT_FILE, or env.AUTH_INSECURE=plaintext-tokens if the network encrypts them; see docs/operate/deploy.md" (last .)) }}
{{- end }}
{{- if and $access.hasTls (ne (first .).Values.grpcScheme "https") }}
{{- fail (printf "%s-service has GRPC_TLS_CERT_FILE, but its callers would use clear text. Set grpcScheme=https" (last .)) }}
{{- end }}
{{- end }}

{{/* The same for the console. */}}
{{- define "tercet.console.checkAccess" -}}
{{- $access := include "tercet.access" (list . "console") | fromYaml }}
{{- if not (or (and $access.hasTls (eq .Values.grpcScheme "https")) (has $access.allowed (list "unauthenticated" "plaintext-tokens"))) }}
{{- fail "the console would get or send tokens in clear text. Set CONSOLE_TLS_CERT_FILE in console.files and grpcScheme=https, or console.env.AUTH_INSECURE=plaintext-tokens if the network encrypts them; see docs/operate/deploy.md" }}
{{- end }}
{{- end }}
