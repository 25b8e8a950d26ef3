# Every cluster gets this file. Callers use the ordinary name checkout.shop, so the cluster's DNS needs no change.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: Service
metadata:
  name: checkout
  namespace: shop
  annotations: {federation.causeway.dev/import: checkout}
spec:
  ports: [{name: http, port: 80, appProtocol: http}]
---
apiVersion: v1
kind: Service
metadata: {name: checkout-pods, namespace: shop}
spec:
  selector: {app: checkout}
  ports: [{name: http, port: 80, targetPort: http, appProtocol: http}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata:
  name: checkout
  namespace: shop
  annotations: {federation.causeway.dev/endpoints-from: checkout-pods}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: checkout, namespace: shop}
spec:
  targetRefs: [{name: checkout}]
  regions: [us-east, us-west, eu-west]
