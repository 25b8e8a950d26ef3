# Timeouts and retries for a service whose port says appProtocol: http (or grpc, ...).
# Without regions, its traffic is routed as it is without a policy.
# Until a cluster exports "catalog", the policy says ResolvedRefs=False.
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata:
  name: catalog
  namespace: shop
spec:
  targetRefs:
    - name: catalog
  http:
    timeout: 10s
    perTryTimeout: 2s
    retries:
      attempts: 3
      codes: [502, 503]
      backoff: 50ms
  objectives:
    availability: 99.9%
    latencyP99: 500ms # slower answers also move calls to a cluster that is faster
    latencyOf: Response # and count in the error budget, in rollout gates and in drills
