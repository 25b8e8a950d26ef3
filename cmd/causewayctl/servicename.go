package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/federation"
)

func namespaceFlag(cmd *cobra.Command, namespace *string) {
	cmd.Flags().StringVarP(namespace, "namespace", "n", "", "namespace of a service that is named without one (default: the context's namespace)")
}

// qualified returns a service name as "namespace/name". The namespace defaults to --namespace, then to that of the kubeconfig context.
func (f *flags) qualified(name, namespace string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	namespace, err := f.ofContext(namespace, f.context)
	return namespace + "/" + name, err
}

func (f *flags) serviceSet(names []string, namespace string) (_ federation.ServiceSet, err error) {
	for i := range names {
		if names[i], err = f.qualified(names[i], namespace); err != nil {
			return "", err
		}
	}
	return federation.ParseServiceSet(names)
}

// readPlace parses the command's target from args into p. It first adds the default namespace to a service name that has none.
func (f *flags) readPlace(p *place, args []string, namespace string) (err error) {
	if args[0] == "service" {
		if args[1], err = f.qualified(args[1], namespace); err != nil {
			return err
		}
	}
	return p.read(args)
}
