# One pod, because the other members are elsewhere. It is not ended for being without them: it waits.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: causeway-store
spec:
  replicas: 1
  serviceName: causeway-store
  selector: {}
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: store
          image: causeway.invalid/causeway-operator
          args:
            - store
            - --name=$(NAME)
            - --data-dir=/data/store
            - --listen=0.0.0.0:2379
            - --advertise=$(HOST):2379
            - --listen-peer=0.0.0.0:2380
            - --advertise-peer=$(HOST):2380
            - --cert-file=/certs/tls.crt
            - --key-file=/certs/tls.key
            - --client-ca-file=/certs/ca.crt
            - --join=$(JOIN)
            - --initial-cluster=$(INITIAL_CLUSTER)
          envFrom:
            - configMapRef: {name: causeway-store}
          env:
            - name: GOMEMLIMIT
              value: "966367641"
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          readinessProbe:
            tcpSocket: {port: client}
            periodSeconds: 5
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: certs, mountPath: /certs, readOnly: true}
      volumes:
        - name: certs
          secret: {secretName: causeway-store-server, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 4Gi # the quota of 512 MiB, its history and snapshots
