apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: east}
spec:
  target:
    region: us-east
    except: [{namespace: shop, name: db}]
