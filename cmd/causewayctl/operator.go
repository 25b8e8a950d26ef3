package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// adminPort is the port of the operator's admin API.
const adminPort = "8080"

// leader returns a client of the leading operator in the context's cluster.
func (f *flags) leader(ctx context.Context, kubeContext string) (*adminapi.Client, error) {
	proxy, err := f.podProxy(kubeContext)
	if err != nil {
		return nil, err
	}
	pod, err := proxy.leader(ctx)
	if err != nil {
		return nil, err
	}
	return proxy.client("operator "+pod, pod, adminPort), nil
}

// leader returns the name of the leading operator's pod.
func (p *podProxy) leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, adminapi.QueryTimeout)
	defer cancel()
	lease, err := p.kube.CoordinationV1().Leases(p.namespace).Get(ctx, controllers.LeaseName, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return "", fmt.Errorf("no operator has run in namespace %s of this cluster: install Causeway, or set --causeway-namespace", p.namespace)
	case err != nil:
		return "", fmt.Errorf("finding the leading operator: %w", err)
	}
	pod := controllers.Leader(lease)
	if pod == "" {
		return "", errors.New("no operator replica is the leader at the moment: try again in a few seconds")
	}
	return pod, nil
}

// loader reads the kubeconfig as kubectl does.
func (f *flags) loader(context string) clientcmd.ClientConfig {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = f.kubeconfig
	return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &clientcmd.ConfigOverrides{CurrentContext: context})
}

// ofContext is namespace, or that of a context where none is given, as kubectl has it.
func (f *flags) ofContext(namespace, context string) (string, error) {
	if namespace != "" {
		return namespace, nil
	}
	namespace, _, err := f.loader(context).Namespace()
	if err != nil {
		return "", fmt.Errorf("reading the kubeconfig: %w", err)
	}
	return namespace, nil
}

// rest is how the API server of a context is reached.
func (f *flags) rest(context string) (*rest.Config, error) {
	loader := f.loader(context)
	if err := knownContext(loader, context); err != nil {
		return nil, err
	}
	config, err := loader.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig: %w", err)
	}
	config.Timeout = adminapi.PlanTimeout // of the longest request; shorter ones have a context of their own
	// The API server's own fairness applies. The client's limiter fails a request before its deadline has come, so a
	// wait would end with the limiter's error instead of what it waited for.
	config.QPS = -1
	return config, nil
}

// knownContext turns a mistyped context into a message that lists the right ones.
func knownContext(loader clientcmd.ClientConfig, context string) error {
	raw, err := loader.RawConfig()
	if err != nil {
		return fmt.Errorf("reading the kubeconfig: %w", err)
	}
	if context == "" || raw.Contexts[context] != nil {
		return nil
	}
	var names []string
	for name := range raw.Contexts {
		names = append(names, name)
	}
	slices.Sort(names)
	return fmt.Errorf("the kubeconfig has no context %q; it has: %s", context, strings.Join(names, ", "))
}

// authority asks the operator that leads at the moment.
func (f *flags) authority(ctx context.Context, policy string) (explain.Authority, error) {
	op, err := f.leader(ctx, f.context)
	if err != nil {
		return explain.Authority{}, err
	}
	return op.Authority(ctx, policy)
}

// removal asks the operator that leads at the moment.
func (f *flags) removal(ctx context.Context, cluster federation.ClusterName) (explain.Removal, error) {
	op, err := f.leader(ctx, f.context)
	if err != nil {
		return explain.Removal{}, err
	}
	return op.Removal(ctx, cluster)
}

func (f *flags) queryDNS(ctx context.Context) (explain.DNS, error) {
	leader, err := f.leader(ctx, f.context)
	if err != nil {
		return explain.DNS{}, err
	}
	return leader.DNS(ctx)
}

// contextName is the name of the context that --context selects.
func (f *flags) contextName() string {
	raw, _ := f.loader("").RawConfig() // rest reports a kubeconfig that cannot be read
	return cmp.Or(f.context, raw.CurrentContext)
}

// kube is a client that knows our kinds.
func (f *flags) kube() (client.Client, error) {
	config, err := f.rest(f.context)
	if err != nil {
		return nil, err
	}
	c, err := client.New(config, client.Options{Scheme: controllers.Scheme()})
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	return tenantClient{Client: c, namespace: f.namespace}, nil
}

// serviceKey reads the argument SERVICE. given is the value of --namespace.
func (f *flags) serviceKey(arg, given string) (key client.ObjectKey, err error) {
	namespace, name, qualified := strings.Cut(arg, "/")
	if !qualified {
		name = arg
		if namespace, err = f.ofContext(given, f.context); err != nil {
			return key, err
		}
	}
	if len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Label(name)) > 0 {
		return key, fmt.Errorf("%.140q names no Service: write NAME or NAMESPACE/NAME", namespace+"/"+name)
	}
	if given != "" && given != namespace {
		return key, fmt.Errorf("%s is not in --namespace %s: give the namespace once", arg, given)
	}
	return client.ObjectKey{Namespace: namespace, Name: name}, nil
}
