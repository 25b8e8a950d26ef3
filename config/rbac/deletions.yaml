# Rendered from config/chart by `make generate`: edit there.
# While the cluster has a MeshFederation, it keeps the CRDs whose objects restrict or carry traffic, and the keys
# that other members trust. An uninstall deletes the MeshFederation first.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-deletions
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  # Without the CRD of its parameter, the policy would else deny every deletion of these kinds.
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: MeshFederation}
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: causeway-system
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [DELETE], resources: [secrets]}
      - {apiGroups: [apiextensions.k8s.io], apiVersions: ["*"], operations: [DELETE], resources: [customresourcedefinitions]}
  matchConditions:
    - name: not-deliberate
      expression: >-
        oldObject.metadata.?annotations[?'federation.causeway.dev/allow-delete'].orValue('') != 'true' &&
        params.metadata.?annotations[?'federation.causeway.dev/allow-uninstall'].orValue('') != 'true'
  variables:
    - name: name
      expression: oldObject.metadata.name
    - name: held
      expression: >-
        {'routingpolicies.federation.causeway.dev': 'residency rules and fences',
        'accesspolicies.federation.causeway.dev': 'access rules',
        'drains.federation.causeway.dev': 'drains',
        'meshfederations.federation.causeway.dev': 'membership and default rules',
        'serviceexports.multicluster.x-k8s.io': 'exports and their residency rules',
        'serviceimports.multicluster.x-k8s.io': 'imports and their addresses'}
    # A store CA that the MeshFederation owns is an intermediate, which the operator deletes and fetches again.
    - name: trusted
      expression: >-
        variables.name == 'causeway-root' && params.spec.issuerRef.name == 'causeway-root' ||
        variables.name == 'causeway-store-ca' && !oldObject.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'MeshFederation')
  validations:
    - expression: request.resource.resource == 'secrets' || !(variables.name in variables.held)
      reason: Forbidden
      messageExpression: >-
        'deleting this CRD would end the ' + variables.held[variables.name] + ' of this cluster: uninstall Causeway first. ' +
        'To delete it all the same, run `kubectl annotate crd ' + variables.name + ' federation.causeway.dev/allow-delete=true`'
    - expression: "!variables.trusted || namespaceObject.status.phase == 'Terminating'"
      reason: Forbidden
      messageExpression: >-
        'other members trust the key in this Secret, and would refuse a new one: replace it with `causewayctl trust rotate`. ' +
        'To delete it all the same, run `kubectl --namespace causeway-system annotate secret ' + variables.name +
        ' federation.causeway.dev/allow-delete=true`'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-deletions
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: causeway-deletions
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
