# Rendered from config/chart by `make generate`: edit there.
# A misspelled name in a list of denied places would deny nothing. Only names that a write adds are judged.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-denied-places
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  # Without the CRD of its parameter, the policy would else deny every write.
  failurePolicy: Ignore
  paramKind: {apiVersion: federation.causeway.dev/v1alpha1, kind: MeshFederation}
  matchConstraints:
    resourceRules:
      - {apiGroups: [multicluster.x-k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [serviceexports]}
      - {apiGroups: [federation.causeway.dev], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [routingpolicies, meshfederations]}
  matchConditions:
    - name: checked
      expression: object.metadata.?annotations[?'federation.causeway.dev/skip-validation'].orValue('') != 'true'
  variables:
    - name: members
      expression: params.?status.?members.orValue([])
    # The names that the object has after the write, and before it.
    - name: denied_regions
      expression: >-
        [dyn(object), dyn(oldObject)].map(o, o == null ? [] : o.kind == 'RoutingPolicy' ? o.?spec.?residency.?deniedRegions.orValue([]) :
        o.kind == 'MeshFederation' ? o.?spec.?defaults.?residency.?deniedRegions.orValue([]) :
        o.metadata.?annotations[?'federation.causeway.dev/denied-regions'].orValue('').split(',').map(name, name.trim()))
    - name: known_regions
      expression: variables.members.filter(m, has(m.region)).map(m, m.region)
    - name: unknown_regions
      expression: >-
        variables.denied_regions[0].filter(name, name != '' && !(name in variables.denied_regions[1]) && !(name in variables.known_regions))
    # The known names by how many letters only they, or only the first unknown name, have. Another first letter counts as one.
    - name: similar_regions
      expression: >-
        [0, 1, 2].map(distance, variables.known_regions.filter(name, distance ==
        (variables.unknown_regions[0].lowerAscii().startsWith(name.lowerAscii().charAt(0)) ? 0 : 1) +
        size(name.lowerAscii().split('').filter(c, !variables.unknown_regions[0].lowerAscii().contains(c))) +
        size(variables.unknown_regions[0].lowerAscii().split('').filter(c, !name.lowerAscii().contains(c))))).filter(names, size(names) > 0)
    # The names that the object has after the write, and before it.
    - name: denied_jurisdictions
      expression: >-
        [dyn(object), dyn(oldObject)].map(o, o == null ? [] : o.kind == 'RoutingPolicy' ? o.?spec.?residency.?deniedJurisdictions.orValue([]) :
        o.kind == 'MeshFederation' ? o.?spec.?defaults.?residency.?deniedJurisdictions.orValue([]) :
        o.metadata.?annotations[?'federation.causeway.dev/denied-jurisdictions'].orValue('').split(',').map(name, name.trim()))
    - name: known_jurisdictions
      expression: variables.members.filter(m, has(m.jurisdiction)).map(m, m.jurisdiction)
    - name: unknown_jurisdictions
      expression: >-
        variables.denied_jurisdictions[0].filter(name, name != '' && !(name in variables.denied_jurisdictions[1]) && !(name in variables.known_jurisdictions))
    # The known names by how many letters only they, or only the first unknown name, have. Another first letter counts as one.
    - name: similar_jurisdictions
      expression: >-
        [0, 1, 2].map(distance, variables.known_jurisdictions.filter(name, distance ==
        (variables.unknown_jurisdictions[0].lowerAscii().startsWith(name.lowerAscii().charAt(0)) ? 0 : 1) +
        size(name.lowerAscii().split('').filter(c, !variables.unknown_jurisdictions[0].lowerAscii().contains(c))) +
        size(variables.unknown_jurisdictions[0].lowerAscii().split('').filter(c, !name.lowerAscii().contains(c))))).filter(names, size(names) > 0)
  validations:
    - expression: size(variables.members) == 0 || size(variables.unknown_regions) == 0
      messageExpression: >-
        'no member is in the denied region "' + variables.unknown_regions[0] + '", so the rule would deny nothing: ' +
        (size(variables.similar_regions) > 0 ? 'did you mean "' + variables.similar_regions[0][0] + '"?' : 'correct the name.') +
        ' For a region that has yet to join, add the annotation federation.causeway.dev/skip-validation=true'
    - expression: size(variables.members) == 0 || size(variables.unknown_jurisdictions) == 0
      messageExpression: >-
        'no member is in the denied jurisdiction "' + variables.unknown_jurisdictions[0] + '", so the rule would deny nothing: ' +
        (size(variables.similar_jurisdictions) > 0 ? 'did you mean "' + variables.similar_jurisdictions[0][0] + '"?' : 'correct the name.') +
        ' For a jurisdiction that has yet to join, add the annotation federation.causeway.dev/skip-validation=true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-denied-places
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-denied-places
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
