# Rehearses a brownout: for 20 s the pods of shop/checkout in us-east stay Ready, and seem to accept the
# other clusters' requests without ever answering. Real requests hang too, until gateways have moved the
# traffic. `causewayctl drill report brownout-us-east` shows how long that took.
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata:
  name: brownout-us-east
spec:
  target:
    region: us-east
    service: {namespace: shop, name: checkout}
  fault:
    type: Hang
  duration: 20s
  objectives:
    recoveryTime: 10s
    maxErrorRate: 25%
  guards:
    maxErrorRate: 60% # of any 10 s
