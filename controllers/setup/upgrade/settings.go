package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// fullHandshakes finds the gateway's flag --full-handshakes, which is gone.
func fullHandshakes(values Values) Changes {
	isFlag := func(arg string) bool {
		return arg == "--full-handshakes" || strings.HasPrefix(arg, "--full-handshakes=")
	}
	change := Change{Effect: "the flag --full-handshakes is gone, and a gateway that is given it exits. It had no effect.", Fatal: true}
	switch args := values.Gateway.ExtraArgs; {
	case slices.ContainsFunc(args, isFlag):
		rest, _ := json.Marshal(slices.DeleteFunc(slices.Clone(args), isFlag)) // strings always encode
		change.Object = "chart value gateway.extraArgs"
		change.Remedy = "remove it, for example with --set-json 'gateway.extraArgs=" + strings.ReplaceAll(string(rest), "'", `\u0027`) + "'"
	case slices.ContainsFunc(values.Gateway.Args, isFlag):
		change.Object, change.Remedy = "StatefulSet causeway-gateway", "remove it from the container's args, or from the chart value gateway.extraArgs."
	default:
		return nil
	}
	return Changes{change}
}

// unsignedValues finds `unsignedValues: Accept`, which has no effect any more.
func unsignedValues(ctx context.Context, kube client.Reader, values Values) (Changes, error) {
	const effect = "Accept has no effect any more, and unsigned values in the policy store are ignored. Every release signs its own."
	if values.MeshFederation.Create {
		if values.PolicyStore.UnsignedValues != string(api.UnsignedAccept) {
			return nil, nil
		}
		return Changes{{Object: "chart value policyStore.unsignedValues", Effect: effect, Remedy: "give --set policyStore.unsignedValues=Refuse"}}, nil
	}
	var federations api.MeshFederationList
	if err := kube.List(ctx, &federations); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("listing MeshFederations: %w", err)
	}
	var out Changes
	for i := range federations.Items {
		f := &federations.Items[i]
		if f.Spec.PolicyStore.UnsignedValues != api.UnsignedAccept {
			continue
		}
		f.Spec.PolicyStore.UnsignedValues = api.UnsignedRefuse
		text, err := manifest(api.GroupVersion.WithKind("MeshFederation"), f, f.Spec)
		if err != nil {
			return nil, err
		}
		out = append(out, Change{Object: "MeshFederation " + f.Name, Effect: "unsignedValues: " + effect, Remedy: "apply this manifest, which has Refuse.", Manifest: text})
	}
	return out, nil
}
