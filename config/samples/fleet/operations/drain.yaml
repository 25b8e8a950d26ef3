# A maintenance window. It may stay in Git: after until, it does nothing in any cluster.
apiVersion: federation.causeway.dev/v1alpha1
kind: Drain
metadata: {name: us-east-node-upgrade}
spec:
  cluster: us-east
  service: {namespace: shop, name: checkout}
  from: "2027-03-06T02:00:00Z"
  until: "2027-03-06T04:00:00Z"
  by: "manifest:platform-team"
  why: node upgrade
