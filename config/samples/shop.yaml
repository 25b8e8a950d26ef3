# A service like any other. The namespace must exist in every cluster that wants
# to use it: by MCS's namespace sameness shop/checkout is the same service everywhere.
apiVersion: v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: v1
kind: Service
metadata:
  name: checkout
  namespace: shop
spec:
  selector:
    app: checkout
  ports:
    - name: http
      port: 80
      targetPort: http
      appProtocol: http # gateways route each request, and see its status
