# One PostgreSQL of a pair in two clusters: docs/guide/databases.md. Both clusters get this file unchanged.

# Applications call this Service. It selects no pod, so every call passes the gateways.
apiVersion: v1
kind: Service
metadata:
  name: db
  namespace: shop
  annotations: {federation.causeway.dev/import: db}
spec:
  ports: [{name: postgres, port: 5432}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata:
  name: db
  namespace: shop
  annotations:
    federation.causeway.dev/endpoints-from: postgres
    federation.causeway.dev/health-check: PostgreSQL
---
# Replication takes this second export. It has no fence, so only the database's own pods may call it.
apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: postgres, namespace: shop}
spec:
  services: [postgres]
  allow:
  - callers: [{namespace: shop, serviceAccount: postgres}]
---
apiVersion: v1
kind: Service
metadata: {name: postgres, namespace: shop}
spec:
  clusterIP: None
  selector: {app: postgres}
  ports: [{name: postgres, port: 5432}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: postgres, namespace: shop}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: postgres, namespace: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: postgres, namespace: shop}
spec:
  serviceName: postgres
  selector: {matchLabels: {app: postgres}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}
  template:
    metadata: {labels: {app: postgres}}
    spec:
      serviceAccountName: postgres
      enableServiceLinks: false
      securityContext: {runAsUser: 999, runAsNonRoot: true, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      volumes: [{name: secret, secret: {secretName: postgres}}]
      containers:
      - name: postgres
        image: postgres:15-bookworm
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        ports: [{name: postgres, containerPort: 5432}]
        env:
        # A pod whose directory is empty becomes a standby of the cluster `follow`, or else a new primary. Any other keeps its role.
        - {name: FOLLOW, valueFrom: {configMapKeyRef: {name: postgres, key: follow}}}
        - {name: DIRECTORY, valueFrom: {configMapKeyRef: {name: postgres, key: directory}}}
        - {name: PGDATA, value: /data/$(DIRECTORY)}
        - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: postgres, key: password}}}
        - {name: PGHOST, value: /tmp}
        - {name: PATH, value: "/usr/lib/postgresql/15/bin:/usr/bin:/bin"}
        command:
        - sh
        - -ec
        - |
          if [ ! -e $PGDATA/PG_VERSION ] && [ -n "$FOLLOW" ]; then
            until pg_basebackup --pgdata $PGDATA --host postgres-0.$FOLLOW.postgres.shop.svc.clusterset.local --write-recovery-conf --checkpoint fast; do sleep 2; done
          elif [ ! -e $PGDATA/PG_VERSION ]; then
            initdb --pwfile /secret/password --auth-local trust --auth-host scram-sha-256
            printf 'host %s all all scram-sha-256\n' all replication >>$PGDATA/pg_hba.conf
          fi
          exec postgres -h '*' -k /tmp -c wal_keep_size=1GB -c wal_retrieve_retry_interval=1s
        readinessProbe: {exec: {command: [pg_isready]}, periodSeconds: 2}
        volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /secret}]
