# Chart values for up to 10 clusters with 1,000 services. See docs/guide/production.md.
operator:
  resources:
    requests: {cpu: 50m, memory: 160Mi}
    limits: {memory: 256Mi}
gateway:
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 512Mi}
