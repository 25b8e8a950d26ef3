apiVersion: federation.causeway.dev/v1alpha1
kind: Drain
metadata: {name: east}
spec:
  region: us-east
  except: [{namespace: shop, name: db}]
