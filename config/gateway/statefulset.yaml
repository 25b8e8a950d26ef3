# Rendered from config/chart by `make generate`: edit there.
# A StatefulSet, because each replica advertises an address of its own.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: causeway-gateway
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  replicas: 2
  serviceName: causeway-gateway
  podManagementPolicy: Parallel
  minReadySeconds: 5
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
  template:
    metadata:
      labels:
        app.kubernetes.io/name: causeway-gateway
        app.kubernetes.io/component: gateway
        app.kubernetes.io/part-of: causeway
        app.kubernetes.io/version: "dev"
        app.kubernetes.io/managed-by: kustomize
    spec:
      serviceAccountName: causeway-gateway
      automountServiceAccountToken: false
      # Longer than delay and drain together, or the kubelet cuts connections.
      terminationGracePeriodSeconds: 70
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      priorityClassName: causeway-critical
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: causeway-gateway
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-gateway
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-gateway
      containers:
        - name: gateway
          image: causeway.invalid/causeway-gateway:dev
          imagePullPolicy: IfNotPresent
          args:
            - --listen=:15443
            - --local-address=$(POD_IP)
            - --instance=$(POD_NAME)
            - --identity-dir=/var/run/causeway/identity
            - --admin-address=:8081
            - --operators=causeway-operator.causeway-system.svc:15010
            - --shutdown-delay=5s
            - --drain-timeout=30s
            - --log-level=info
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: GOMEMLIMIT
              value: "483183820"
            - name: CAUSEWAY_ADMIN_LOOPBACK_ONLY
              value: "true"
            - name: CAUSEWAY_PEER_WAIT
              value: 180s
            - name: CAUSEWAY_MAX_SHUTDOWN_DELAY
              value: 30s
            - name: POD_IPS
              valueFrom: {fieldRef: {fieldPath: status.podIPs}}
          ports:
            - name: tunnel
              containerPort: 15443
            - name: admin
              containerPort: 8081
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            initialDelaySeconds: 30
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 5
            # A process that hangs does not drain.
            terminationGracePeriodSeconds: 2
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: identity
              mountPath: /var/run/causeway/identity
              readOnly: true
            - name: trust
              mountPath: /var/run/causeway/trust
              readOnly: true
            - name: state
              mountPath: /var/run/causeway/state
      volumes:
        # The last route table: a container that is started again serves at once, operator or not.
        - name: state
          emptyDir: {sizeLimit: 256Mi}
        # The operator writes it if spec.trustBundles has this cluster's own trust domain.
        - name: trust
          configMap: {name: causeway-trust, optional: true}
        # cert-manager writes it once the operator has the MeshFederation; until
        # then the pod waits in ContainerCreating.
        - name: identity
          secret:
            secretName: causeway-gateway
            defaultMode: 0440
