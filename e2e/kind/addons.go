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

// Provision does what a cloud does for a LoadBalancer Service in causeway-system: it starts a balancer in front
// of the node ports, and writes its hostname, which Docker's DNS resolves, into the Service's status.
func (l *Lab) Provision(ctx context.Context, cluster, service string, b Balancer) (hostname string, err error) {
	ports, err := l.Kubectl(ctx, cluster, "-n", "causeway-system", "get", "service", service, "-o", `jsonpath={range .spec.ports[*]}{.port}={.nodePort} {end}`)
	if err != nil {
		return "", err
	}
	node, err := run(ctx, nil, "docker", "inspect", "--format", "{{.NetworkSettings.Networks."+network+".IPAddress}}", Node(cluster))
	if err != nil {
		return "", err
	}
	hostname = service + "." + cluster + ".balancer.test"
	args := []string{
		"run", "--detach", "--name", hostname, "--label", balancerLabel, "--network", network, tag("app"),
		"balance", "-trust-after", b.TrustAfter.String(), fmt.Sprintf("-proxy-protocol=%t", b.ProxyProtocol),
	}
	listen := ""
	if b.Internal {
		listen = "127.0.0.1"
	}
	for _, pair := range strings.Fields(ports) {
		port, nodePort, _ := strings.Cut(pair, "=")
		args = append(args, listen+":"+port+"="+strings.TrimSpace(node)+":"+nodePort)
	}
	if _, err := run(ctx, nil, "docker", args...); err != nil {
		return "", err
	}
	_, err = l.Kubectl(ctx, cluster, "-n", "causeway-system", "patch", "service", service, "--subresource=status", "--type=merge",
		"--patch", fmt.Sprintf(`{"status":{"loadBalancer":{"ingress":[{"hostname":%q}]}}}`, hostname))
	return hostname, err
}

// Evict asks for the eviction of a pod in causeway-system, as a node drain does. It fails while the pod's
// disruption budget forbids that.
func (l *Lab) Evict(ctx context.Context, cluster, pod string) error {
	eviction := fmt.Sprintf(`{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":%q}}`, pod)
	_, err := l.Apply(ctx, cluster, eviction, "create", "--raw", "/api/v1/namespaces/causeway-system/pods/"+pod+"/eviction", "-f", "-")
	return err
}

// Ctl runs causewayctl against one cluster, with in as its standard input, and returns its
// standard output. The error of a command that exits with a code wraps an *exec.ExitError.
func (l *Lab) Ctl(ctx context.Context, cluster, in string, args ...string) (string, error) {
	return pipe(ctx, nil, in, "causewayctl", append([]string{"--kubeconfig", l.Kubeconfig, "--context", cluster}, args...)...)
}

// StoreAddress is the IP address of the policy store's container, whose name only containers can resolve.
func StoreAddress(ctx context.Context) (string, error) {
	text, err := run(ctx, nil, "docker", "inspect", "--format", "{{.NetworkSettings.Networks."+network+".IPAddress}}", StoreContainer)
	return strings.TrimSpace(text), err
}

// StopStore stops the policy store's container.
func StopStore(ctx context.Context) error {
	_, err := run(ctx, nil, "docker", "stop", StoreContainer)
	return err
}

// StartStore starts the container that StopStore has stopped.
func StartStore(ctx context.Context) error {
	_, err := run(ctx, nil, "docker", "start", StoreContainer)
	return err
}
