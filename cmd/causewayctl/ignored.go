package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func ignoredText(w io.Writer, ignored []explain.IgnoredExport) {
	for _, x := range ignored {
		_, _ = fmt.Fprintf(w, "Ignored export: %s\n", x.Why)
	}
}

// onlyIgnored returns an error that names the ignored exports of a service without a route; nil if it has none.
func onlyIgnored(ctx context.Context, op *adminapi.Client, service string) error {
	ignored, err := op.IgnoredExports(ctx, service)
	if err != nil || len(ignored) == 0 {
		return err
	}
	var causes []string
	for _, x := range ignored {
		causes = append(causes, x.Why)
	}
	return fmt.Errorf("service %s has no route in this cluster, and these exports of it are ignored: %s", service, strings.Join(causes, "; "))
}
