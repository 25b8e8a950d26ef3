# Headless: a gateway connects to every operator, ready or not, so that a non-leader
# can feed it while the leader is away.
apiVersion: v1
kind: Service
metadata:
  name: causeway-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "operator") | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: causeway-operator
  ports:
    - {name: feed, port: 15010, targetPort: feed}
    - {name: gossip, port: 15011, targetPort: gossip}
    - {name: admin, port: 8080, targetPort: admin}
