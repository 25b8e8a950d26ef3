package schema

import "github.com/causeway-mesh/causeway/federation"

// maxNameBytes is the longest name of a Kubernetes object.
const maxNameBytes = 253

// boundedUnaccepted is at most federation.MaxUnaccepted policies, with as many targets each and short texts.
func boundedUnaccepted(in []federation.UnacceptedPolicy) (out []federation.UnacceptedPolicy) {
	const maxLabelBytes = 63
	for _, p := range in[:min(len(in), federation.MaxUnaccepted)] {
		one := federation.UnacceptedPolicy{Namespace: p.Namespace, Name: p.Name, Message: short(p.Message)}
		for _, target := range p.Targets[:min(len(p.Targets), federation.MaxUnaccepted)] {
			one.Targets = append(one.Targets, target[:min(len(target), maxLabelBytes+1)]) // a longer one is no service's name
		}
		if len(p.Namespace) <= maxLabelBytes && len(p.Name) <= maxNameBytes {
			out = append(out, one)
		}
	}
	return out
}
