# Four customers who order again and again, and repeat no call. A line for each order: its milliseconds, and its ending.
apiVersion: v1
kind: Pod
metadata: { name: customers, labels: { app.kubernetes.io/name: shop } }
spec:
  enableServiceLinks: false
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: customers
      image: PREFIX/tercet:current
      env: [{ name: TERCET_ORDER_URL, value: "http://tercet-order:50051" }]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
      resources: { requests: { cpu: 100m } }
      command:
        - bash
        - -c
        - |
          customer() {
            while sleep 0.2; do
              start=${EPOCHREALTIME/./}
              said=$(timeout 120 tercet --json order place --customer "customer-$1" --watch MUG-STONE=1 2>&1)
              [[ $said == *'"state":"CONFIRMED"'* ]] && ending=CONFIRMED || ending="FAILED ${said//$'\n'/ }"
              milliseconds=$(( (${EPOCHREALTIME/./} - start) / 1000 ))
              echo "$milliseconds $ending"
            done
          }
          for number in 1 2 3 4; do customer $number & done
          wait
