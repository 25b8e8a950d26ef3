# Members outlast a link's pause of 2 s, and soon reconnect through a relay if the link stays cut. Apply it in one author.
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: stretched, namespace: shop}
spec:
  targetRefs: [{name: etcd}, {name: nats}, {name: patroni}]
  silenceTimeout: 4s
