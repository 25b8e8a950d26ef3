# Chart values for Amazon EKS with the AWS Load Balancer Controller.
# Written from its documentation and rendered by the chart's tests; not run on EKS. docs/guide/clouds.md has the recipe.
gateway:
  # A Network Load Balancer can take minutes to register a new target.
  peerWaitSeconds: 600
  expose:
    type: LoadBalancer
    # In EKS Auto Mode: eks.amazonaws.com/nlb.
    loadBalancerClass: service.k8s.aws/nlb
    annotations:
      # The default is internal, which only peered networks reach.
      service.beta.kubernetes.io/aws-load-balancer-scheme: internet-facing
      # With gateway.expose.shared, use instance.
      service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
      # A replica is in one zone, and the balancer has an address in each.
      service.beta.kubernetes.io/aws-load-balancer-attributes: load_balancing.cross_zone.enabled=true
      service.beta.kubernetes.io/aws-load-balancer-healthcheck-interval: "10"
      service.beta.kubernetes.io/aws-load-balancer-healthcheck-healthy-threshold: "2"
      # With cross-zone balancing, preserved addresses make connections from behind a NAT collide and reset.
      # Without them, gateways count all clients as one source: see docs/reference/networks.md#source-addresses-behind-a-load-balancer.
      service.beta.kubernetes.io/aws-load-balancer-target-group-attributes: preserve_client_ip.enabled=false
      # An IPv6 cluster needs this, and the target type ip.
      # service.beta.kubernetes.io/aws-load-balancer-ip-address-type: dualstack
