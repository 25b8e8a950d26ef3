# Chart values for k3s with its ServiceLB, which takes a Service's ports on every node: one Service for all replicas, on ports 15443 and 15444.
# Written from k3s's documentation and rendered by the chart's tests; not run on k3s.
gateway:
  expose:
    type: LoadBalancer
    shared: true
    # Behind NAT, or with a name for several nodes, advertise these instead of a node's address:
    # addresses: ["gateway.example.org:15443", "gateway.example.org:15444"]
