# Chart values for up to 100 clusters with 1,000 services. See docs/guide/production.md.
operator:
  resources:
    requests: {cpu: 100m, memory: 192Mi}
    limits: {memory: 384Mi}
gateway:
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 640Mi}
