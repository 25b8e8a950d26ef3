apiVersion: v2
name: causeway
description: Joins this Kubernetes cluster to a Causeway federation, a service mesh over several clusters and regions.
type: application
# Both are stamped by `make release`; "dev" is what `make images` tags without a version.
version: 0.0.0-dev
appVersion: dev
kubeVersion: ">=1.30.0-0"
home: https://github.com/causeway-mesh/causeway
sources:
  - https://github.com/causeway-mesh/causeway
keywords: [multi-cluster, service-mesh, mcs, federation]
maintainers:
  - name: The Causeway authors
    url: https://github.com/causeway-mesh/causeway
annotations:
  artifacthub.io/license: Apache-2.0
