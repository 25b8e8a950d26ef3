# The StatefulSet's own: gives its pods names, and tells the operator their zones. Nobody is reached through it.
apiVersion: v1
kind: Service
metadata:
  name: causeway-gateway
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "gateway") | nindent 4 }}
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: causeway-gateway
  ports:
    - {name: tunnel, port: 15443, targetPort: tunnel}
    - {name: admin, port: 8081, targetPort: admin}
