package kind

import (
	"context"
	"encoding/json"
	"errors"
)

// Network is a cluster's network, in the words of kind's configuration. An empty field is kind's default.
type Network struct {
	// IPFamily is ipv4, ipv6 or dual.
	IPFamily string `json:"ipFamily,omitempty"`
	// KubeProxyMode is iptables or nftables.
	KubeProxyMode string `json:"kubeProxyMode,omitempty"`
}

// over returns kind's section "networking", which may be empty, with the fields that n sets.
func (n Network) over(section json.RawMessage) (json.RawMessage, error) {
	fields := map[string]any{"apiServerAddress": "127.0.0.1"} // not ::1 for IPv6: the machine may lack it
	own, err := json.Marshal(n)
	if len(section) > 0 {
		err = errors.Join(err, json.Unmarshal(section, &fields))
	}
	if err := errors.Join(err, json.Unmarshal(own, &fields)); err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}

// SetFrozen stops every process of one node, or lets them go on. The node's kernel keeps answering.
func SetFrozen(ctx context.Context, node string, frozen bool) error {
	verb := "unpause"
	if frozen {
		verb = "pause"
	}
	_, err := run(ctx, nil, "docker", verb, node)
	return err
}
