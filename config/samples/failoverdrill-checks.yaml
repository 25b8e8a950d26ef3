# Asks each standby of shop/checkout every day whether it could take over from us-east. No fault is injected.
# The standbys' ServiceExports must allow the path, with the annotation federation.causeway.dev/drill-paths.
# `causewayctl drill run standbys` runs it now.
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata:
  name: standbys
spec:
  target:
    region: us-east
    service: {namespace: shop, name: checkout}
  schedule: "@daily"
  checksOnly: true
  checks:
    - service: {namespace: shop, name: checkout}
      http: {path: /order, status: 200}
