#!/usr/bin/env bash
# Writes what `make up TLS=1` needs, for local use only. Keeps the files unless they expire within a day.
#
#   .run/tls/files/   a CA's certificate, one certificate for all containers, and the JWKS; mounted into them
#   .run/tls/*.jwt    the tokens of a customer, an operator and order-service
set -euo pipefail
command -v openssl >/dev/null || { echo "openssl is missing; install it, then run this again" >&2; exit 1; }
cd "$(dirname "$0")/.."
# The containers run as other users and must read the files. The folder keeps this machine's users out.
umask 022
mkdir -p .run/tls/files
chmod 700 .run/tls
cd .run/tls
if [ -s service.jwt ] && openssl x509 -checkend 86400 -in files/ca.pem >/dev/null; then exit 0; fi

days=365
names=IP:127.0.0.1
services=$(grep -oE '^  [a-z]+-(service|db):$' ../../docker-compose.yml | tr -d ' :' | sort -u)
for name in localhost $services gateway-sim kafka jaeger; do names+=,DNS:$name; done
trap 'rm -f ca.key jwt.key' EXIT

quietly() { local said; said=$("$@" 2>&1) || { echo "$said" >&2; return 1; }; }
base64url() { openssl base64 -A | tr '+/' '-_' | tr -d '='; }

for key in ca.key jwt.key files/tls.key; do
  quietly openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out $key
done
chmod 644 files/tls.key
openssl req -new -key ca.key -subj '/CN=Tercet local CA' |
  quietly openssl x509 -req -sha256 -days $days -signkey ca.key -out files/ca.pem \
    -extfile <(printf 'basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign\n')
openssl req -new -key files/tls.key -subj /CN=tercet |
  quietly openssl x509 -req -sha256 -days $days -CA files/ca.pem -CAkey ca.key -set_serial "$(date +%s)" \
    -out files/tls.crt -extfile <(printf 'subjectAltName=%s\nextendedKeyUsage=serverAuth,clientAuth\n' "$names")
cat files/tls.key files/tls.crt >files/kafka.pem

modulus=$(openssl rsa -in jwt.key -noout -modulus | cut -d= -f2 | sed 's/../\\x&/g')
printf '{"keys":[{"kty":"RSA","e":"AQAB","n":"%s"}]}\n' "$(printf %b "$modulus" | base64url)" >files/jwks.json

# token NAME ROLE
token() {
  local claims signed
  claims=$(printf '{"iss":"tercet","aud":"tercet","sub":"%s","roles":["%s"],"exp":%d}' "$1" "$2" $(($(date +%s) + days * 86400)))
  signed=$(printf '{"alg":"RS256","typ":"JWT"}' | base64url).$(printf %s "$claims" | base64url)
  echo "$signed.$(printf %s "$signed" | openssl dgst -sha256 -sign jwt.key | base64url)" >"$2.jwt"
}
token me customer
token on-call operator
token order-service service
echo "certificates and tokens written to .run/tls"
