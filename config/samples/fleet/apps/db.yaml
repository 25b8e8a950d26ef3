# A database with one writer. To promote a standby, commit its cluster with the next promotion.
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: db, namespace: shop}
spec:
  targetRefs: [{name: db}]
  active: {cluster: us-east, promotion: 1}
---
apiVersion: v1
kind: Service
metadata:
  name: db
  namespace: shop
  annotations: {federation.causeway.dev/import: db}
spec:
  ports: [{name: sql, port: 5432}]
---
apiVersion: v1
kind: Service
metadata: {name: db-pods, namespace: shop}
spec:
  selector: {app: db}
  ports: [{name: sql, port: 5432, targetPort: 5432}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata:
  name: db
  namespace: shop
  annotations: {federation.causeway.dev/endpoints-from: db-pods}
