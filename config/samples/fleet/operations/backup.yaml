# Hourly backups of a founder that runs the store's only member. Apply it in that cluster alone. It needs the Secret
# causeway-backup with the key passphrase. Give the claim a class that keeps its data outside the region.
apiVersion: v1
kind: ServiceAccount
metadata: {name: causeway-backup, namespace: causeway-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: causeway-backup}
rules:
  - {apiGroups: [federation.causeway.dev], resources: [meshfederations, routingpolicies, accesspolicies, drains], verbs: [list]}
  - {apiGroups: [multicluster.x-k8s.io], resources: [serviceexports], verbs: [list]}
  - {apiGroups: [""], resources: [namespaces], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: causeway-backup}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: causeway-backup}
subjects: [{kind: ServiceAccount, name: causeway-backup, namespace: causeway-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: causeway-backup, namespace: causeway-system}
rules:
  - {apiGroups: [""], resources: [secrets, configmaps, services], verbs: [get, list]}
  - {apiGroups: [apps], resources: [deployments, statefulsets], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: causeway-backup, namespace: causeway-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: causeway-backup}
subjects: [{kind: ServiceAccount, name: causeway-backup, namespace: causeway-system}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: causeway-backup, namespace: causeway-system}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: causeway-backup, namespace: causeway-system}
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 600
      template:
        spec:
          serviceAccountName: causeway-backup
          restartPolicy: Never
          securityContext: {runAsNonRoot: true, runAsUser: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: backup
              image: registry.example.org/causeway/causewayctl:VERSION
              args: [backup, /backup/prod.backup]
              env:
                - name: CAUSEWAY_BACKUP_PASSPHRASE
                  valueFrom: {secretKeyRef: {name: causeway-backup, key: passphrase}}
              resources: {requests: {cpu: 25m, memory: 768Mi}} # the key derivation needs the memory
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts: [{name: backup, mountPath: /backup}]
          volumes:
            - {name: backup, persistentVolumeClaim: {claimName: causeway-backup}}
