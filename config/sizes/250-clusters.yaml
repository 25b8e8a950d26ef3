# Chart values for up to 250 clusters with 1,000 services. See docs/guide/production.md.
operator:
  resources:
    requests: {cpu: 200m, memory: 256Mi}
    limits: {memory: 512Mi}
gateway:
  resources:
    requests: {cpu: 200m, memory: 256Mi}
    limits: {memory: 768Mi}
