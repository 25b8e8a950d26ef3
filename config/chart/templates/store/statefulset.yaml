{{- $store := include "causeway.store" . | fromYaml }}
{{- if $store.enabled }}
{{- $name := dict "root" . "name" "store" "values" $store }}
# One pod, because the other members are in other clusters. Its probes need no quorum: without
# one it waits, and a restart would not help.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: causeway-store
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" $name | nindent 4 }}
spec:
  replicas: 1
  serviceName: causeway-store
  # So that an upgrade also replaces a pod that has never become ready.
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-store
  template:
    metadata:
      labels:
        {{- include "causeway.componentLabels" $name | nindent 8 }}
        {{- with $store.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $store.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- include "causeway.podSpec" $name | nindent 6 }}
      containers:
        - name: store
          image: {{ include "causeway.image" (dict "root" . "name" "operator") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - store
            - --name={{ .Values.cluster.name }}
            - --data-dir=/data/store
            - --listen=0.0.0.0:2379
            # Only a label: clients dial the gateways.
            - --advertise={{ .Values.cluster.name }}.store.{{ .Values.federation.name }}.causeway.internal:2379
            - --listen-peer=0.0.0.0:2380
            - --advertise-peer=$(ADVERTISE_PEER)
            - --join=$(JOIN)
            - --initial-cluster=$(INITIAL_CLUSTER)
            - --cert-file=/certs/tls.crt
            - --key-file=/certs/tls.key
            - --client-ca-file=/certs/ca.crt
            - --log-level={{ .Values.logLevel }}
          envFrom:
            - configMapRef: {name: causeway-store}
            # The operator writes it. A further member does not start without it, so it never founds a store.
            - configMapRef: {name: causeway-store-member, optional: {{ $store.founder }}}
          env:
            {{- include "causeway.env" $store | nindent 12 }}
            - name: CAUSEWAY_STORE_FEDERATION
              value: {{ .Values.federation.name | quote }}
            - name: CAUSEWAY_STORE_PEER_HINTS
              value: /hints/peers
            - name: CAUSEWAY_STORE_LIVENESS_ADDRESS
              value: ":8081"
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: admin, containerPort: 8081}
          {{- include "causeway.livenessProbe" . | nindent 10 }}
          readinessProbe:
            tcpSocket: {port: client}
            periodSeconds: 2
          resources:
            {{- toYaml $store.resources | nindent 12 }}
          securityContext:
            {{- include "causeway.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: certs, mountPath: /certs, readOnly: true}
            - {name: hints, mountPath: /hints, readOnly: true}
      volumes:
        - name: certs
          secret: {secretName: causeway-store-server, defaultMode: 0440}
        # Where else the other members may be. The operator writes it while it has lost the store.
        - name: hints
          configMap: {name: causeway-store-peers, optional: true}
  volumeClaimTemplates:
    # A template cannot be changed, so it has no label that changes with the release.
    - metadata:
        name: data
        labels:
          app.kubernetes.io/part-of: causeway
          federation.causeway.dev/built-in-store: "true"
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $store.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $store.size }}
{{- end }}
