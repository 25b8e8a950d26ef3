package kind

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

// webhookAccount lets cert-manager's webhook keep its CA, and review who approves a request.
const webhookAccount = `apiVersion: v1
kind: ServiceAccount
metadata: {name: webhook, namespace: shop}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: webhook}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: webhook, namespace: shop}]
---
apiVersion: v1
kind: Service
metadata: {name: webhook, namespace: shop}
spec: {selector: {app: webhook}, ports: [{port: 443, targetPort: 10250}]}
`

const webhookConfiguration = `---
apiVersion: admissionregistration.k8s.io/v1
kind: %sWebhookConfiguration
metadata: {name: cert-manager-webhook}
webhooks:
- name: webhook.cert-manager.io
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  rules: [{apiGroups: [cert-manager.io], apiVersions: [v1], operations: [%s], resources: [%q]}]
  clientConfig: {service: {namespace: shop, name: webhook, path: /%s}, caBundle: %s}
`

// StartWebhook runs cert-manager's webhook in the namespace shop, and waits until it refuses an invalid Issuer.
func (l *Lab) StartWebhook(ctx context.Context, cluster, bin string) error {
	if _, err := l.Apply(ctx, cluster, webhookAccount, "apply", "-f", "-"); err != nil {
		return err
	}
	if err := l.StartProgram(ctx, cluster, "webhook", filepath.Join(bin, "cert-manager-webhook"), 10250, "--secure-port=10250",
		"--dynamic-serving-ca-secret-namespace=shop", "--dynamic-serving-ca-secret-name=webhook-ca", "--dynamic-serving-dns-names=webhook.shop.svc"); err != nil {
		return err
	}
	return Await(ctx, "cert-manager's webhook", func(ctx context.Context) error {
		ca, err := l.Kubectl(ctx, cluster, "--namespace", "shop", "get", "secret", "webhook-ca", "--output", `jsonpath={.data.ca\.crt}`)
		if err != nil {
			return err
		}
		both := fmt.Sprintf(webhookConfiguration, "Validating", "CREATE, UPDATE", "*/*", "validate", ca) + fmt.Sprintf(webhookConfiguration, "Mutating", "CREATE", "certificaterequests", "mutate", ca)
		if _, err := l.Apply(ctx, cluster, both, "apply", "-f", "-"); err != nil {
			return err
		}
		_, err = l.Apply(ctx, cluster, "apiVersion: cert-manager.io/v1\nkind: Issuer\nmetadata: {name: empty}\nspec: {}", "create", "--dry-run=server", "-f", "-")
		if err != nil && strings.Contains(err.Error(), "denied the request") {
			return nil
		}
		return errors.Join(errors.New("it has not refused an empty Issuer"), err)
	})
}
