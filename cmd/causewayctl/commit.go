package main

import (
	"context"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/declared"
	"github.com/causeway-mesh/causeway/federation"
)

// sayWhatToCommit prints the declarations that say what a command has done, if members are declared.
func sayWhatToCommit(ctx context.Context, f *flags, change func(*api.DeclaredMember), names ...federation.ClusterName) {
	kube, err := f.kube()
	if err != nil {
		return
	}
	if advice := declared.Advice(ctx, kube, names, change); advice != "" {
		warn("%s", advice)
	}
}
