# Rendered from config/chart by `make generate`: edit there.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: causeway-operator
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  # Gateways look for operators every 5 s: none goes before they know the next ones.
  minReadySeconds: 6
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: causeway-operator
        app.kubernetes.io/component: operator
        app.kubernetes.io/part-of: causeway
        app.kubernetes.io/version: "dev"
        app.kubernetes.io/managed-by: kustomize
      annotations:
        # The number in the CRDs' titles. By it, the upgrade check recognizes the installed release.
        federation.causeway.dev/schema: "11"
    spec:
      serviceAccountName: causeway-operator
      terminationGracePeriodSeconds: 30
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
                  app.kubernetes.io/name: causeway-operator
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-operator
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-operator
      containers:
        - name: operator
          image: causeway.invalid/causeway-operator:dev
          imagePullPolicy: IfNotPresent
          args:
            - --feed-address=:15010
            - --gossip-address=:15011
            - --admin-address=:8080
            - --log-level=info
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: GOMEMLIMIT
              value: "241591910"
            - name: CAUSEWAY_ADMIN_LOOPBACK_ONLY
              value: "true"
          ports:
            - {name: feed, containerPort: 15010}
            - {name: gossip, containerPort: 15011}
            - {name: admin, containerPort: 8080}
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
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
