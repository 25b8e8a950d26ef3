# Rendered from config/chart by `make generate`: edit there.
# Warns of a new or changed annotation or label that looks like Causeway's, and has no effect. It refuses nothing.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-annotations
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: ["multicluster.x-k8s.io"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [serviceexports]}
      - {apiGroups: [""], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [services]}
      - {apiGroups: ["federation.causeway.dev"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [meshfederations]}
      - {apiGroups: ["federation.causeway.dev"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [routingpolicies]}
      - {apiGroups: ["federation.causeway.dev"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [failoverdrills]}
      - {apiGroups: ["federation.causeway.dev"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [accesspolicies]}
      - {apiGroups: ["federation.causeway.dev"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [drains]}
  variables:
    - name: anywhere
      expression: >-
        ["allow-delete","allow-downgrade","borrowed-selector","built-in-store","bypass","copied-selector","created-by","direct-connections","egress-ports","exported-keys","fenced","headless-import","kept-since","local-pods","moving-selector","needs-gateways","origin","pod-absent-since","pod-cluster","pod-hostname","pod-name","pods-of","promoted","scaled","tenant-labels"]
    - name: known_annotations
      expression: >-
        {"accesspolicies":"","drains":"ended-by","failoverdrills":"drill-run, drill-abort","meshfederations":"found, allow-uninstall, skip-validation","routingpolicies":"allow-unbound, rollout-hold, rollout-undo, holds-request, reset, skip-validation","serviceexports":"allowed-regions, denied-regions, allowed-jurisdictions, denied-jurisdictions, endpoint-weight, endpoint-connections, endpoints-from, http, early-data, proxy-protocol, drill-paths, health-check, health-check-port, health-check-path, health-check-service, health-check-send, health-check-expect, health-check-interval, primary-check, primary-check-port, primary-check-path, primary-check-service, primary-check-send, primary-check-expect, primary-check-interval, skip-validation","services":"import, name-gateways"}[request.resource.resource]
    - name: missed_annotations
      expression: >-
        object.metadata.?annotations.orValue({}).filter(k,
        (oldObject == null || oldObject.metadata.?annotations[?k] != object.metadata.?annotations[?k]) &&
        k.matches('(?i)^federation.?causeway|^causeway[.](dev|io)/|^[^/]*(federation|causeway|multicluster)[^/]*/(allowed-regions|denied-regions|allowed-jurisdictions|denied-jurisdictions|endpoint-weight|endpoint-connections|endpoints-from|http|early-data|proxy-protocol|drill-paths|health-check|health-check-port|health-check-path|health-check-service|health-check-send|health-check-expect|health-check-interval|primary-check|primary-check-port|primary-check-path|primary-check-service|primary-check-send|primary-check-expect|primary-check-interval|skip-validation|health-path|import|name-gateways|gateway-instance|gateway-ports|found|allow-uninstall|skip-validation|allow-unbound|rollout-hold|rollout-undo|holds-request|reset|skip-validation|drill-run|drill-abort|ended-by)$|^((allowed|denied)-(region|jurisdiction)s?|endpoints-from|endpoint-(weight|connections))$') &&
        !(variables.known_annotations.split(', ') + variables.anywhere).exists(name, k == 'federation.causeway.dev/' + name))
    - name: known_labels
      expression: >-
        {"accesspolicies":"","drains":"","failoverdrills":"","meshfederations":"","routingpolicies":"","serviceexports":"health-path","services":"gateway-instance, gateway-ports"}[request.resource.resource]
    - name: missed_labels
      expression: >-
        object.metadata.?labels.orValue({}).filter(k,
        (oldObject == null || oldObject.metadata.?labels[?k] != object.metadata.?labels[?k]) &&
        k.matches('(?i)^federation.?causeway|^causeway[.](dev|io)/|^[^/]*(federation|causeway|multicluster)[^/]*/(allowed-regions|denied-regions|allowed-jurisdictions|denied-jurisdictions|endpoint-weight|endpoint-connections|endpoints-from|http|early-data|proxy-protocol|drill-paths|health-check|health-check-port|health-check-path|health-check-service|health-check-send|health-check-expect|health-check-interval|primary-check|primary-check-port|primary-check-path|primary-check-service|primary-check-send|primary-check-expect|primary-check-interval|skip-validation|health-path|import|name-gateways|gateway-instance|gateway-ports|found|allow-uninstall|skip-validation|allow-unbound|rollout-hold|rollout-undo|holds-request|reset|skip-validation|drill-run|drill-abort|ended-by)$|^((allowed|denied)-(region|jurisdiction)s?|endpoints-from|endpoint-(weight|connections))$') &&
        !(variables.known_labels.split(', ') + variables.anywhere).exists(name, k == 'federation.causeway.dev/' + name))
  validations:
    - expression: size(variables.missed_annotations) == 0
      messageExpression: >-
        'these annotations have no effect: ' + variables.missed_annotations.map(k, string(k)).join(', ') + '. On ' + request.resource.resource + ', Causeway reads ' +
        (variables.known_annotations == '' ? 'none' : 'federation.causeway.dev/ followed by: ' + variables.known_annotations) +
        '. See docs/reference/crds.md#annotations-and-labels'
    - expression: size(variables.missed_labels) == 0
      messageExpression: >-
        'these labels have no effect: ' + variables.missed_labels.map(k, string(k)).join(', ') + '. On ' + request.resource.resource + ', Causeway reads ' +
        (variables.known_labels == '' ? 'none' : 'federation.causeway.dev/ followed by: ' + variables.known_labels) +
        '. See docs/reference/crds.md#annotations-and-labels'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-annotations
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-annotations
  validationActions: [Warn]
