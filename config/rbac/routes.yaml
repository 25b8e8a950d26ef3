# Rendered from config/chart by `make generate`: edit there.
# Warns of a route's rule that the gateways would answer with 500. It refuses nothing.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-routes
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: [gateway.networking.k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [httproutes, grpcroutes]}
  matchConditions:
    - name: on-a-service
      expression: object.spec.?parentRefs.orValue([]).exists(p, p.kind in ['ServiceImport', 'Service'])
  variables:
    - name: rules
      expression: object.spec.?rules.orValue([])
    # For each rule, the lists of its own filters and of each backend's.
    - name: filters
      expression: variables.rules.map(r, [r.?filters.orValue([])] + r.?backendRefs.orValue([]).map(b, b.?filters.orValue([])))
    - name: fixed
      expression: >-
        '(?i)^(causeway.caller|content.length|transfer.encoding|trailer|expect|connection|close|keep.alive|proxy.connection|te|upgrade|http2.settings)$'
  validations:
    - expression: >-
        !variables.filters.exists(lists, lists.exists(one, one.exists(f, [?f.?requestHeaderModifier, ?f.?responseHeaderModifier].exists(m,
        ((m.?set.orValue([]) + m.?add.orValue([])).map(h, h.name) + m.?remove.orValue([])).exists(name, name.matches(variables.fixed))))))
      message: "Causeway cannot change Causeway-Caller, or a header of the connection or the body's framing: remove it from the filter. If the parent is a ServiceImport or a bound Service, that rule's requests get status 500. See docs/reference/routes.md"
    - expression: >-
        !variables.filters.exists(lists, lists.exists(one, one.exists(f, [?f.?requestHeaderModifier].exists(m,
        (m.?add.orValue([]).map(h, h.name) + m.?remove.orValue([])).exists(name, name.lowerAscii() == 'host') ||
        m.?set.orValue([]).exists(h, h.name.lowerAscii() == 'host' && !h.value.matches(r'^([\w.-]+|\[[0-9A-Fa-f:.]+\])(:\d{1,5})?$'))))))
      message: "Causeway can only replace Host: use set, with a host name and at most a port. If the parent is a ServiceImport or a bound Service, that rule's requests get status 500. See docs/reference/routes.md"
    - expression: >-
        !variables.filters.exists(lists, lists.exists(one, one.exists(f, !(f.type in ['RequestHeaderModifier', 'ResponseHeaderModifier', 'URLRewrite', 'RequestRedirect', 'RequestMirror'])))) &&
        !variables.rules.exists(r, has(dyn(r).retry) || has(dyn(r).sessionPersistence))
      message: "Causeway has no retry, no sessionPersistence, and filters only for headers, rewrites, redirects and mirrors: remove the rest. If the parent is a ServiceImport or a bound Service, that rule's requests get status 500. See docs/reference/routes.md"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-routes
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-routes
  validationActions: [Warn]
