package join

import (
	"context"

	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// keyHistorian is an Inviter that shows newcomers how it has replaced its keys.
type keyHistorian interface{ KeyUpdates() rotation.History }

// CurrentRoots returns the roots to which the inviter's signed updates lead from those in the token. It sends no secret.
func CurrentRoots(ctx context.Context, token jointoken.Token, address string, n Newcomer) (string, error) {
	config, err := clientConfig(token, n)
	if err != nil {
		return "", err
	}
	// The server's root is not known yet. Its answer counts only by the signatures in it.
	config.VerifyConnection = nil
	a, err := exchange(ctx, config, address, n.Dial, Request{KeyUpdates: true})
	if err != nil {
		return "", err
	}
	inviter := token.Inviter
	followed := rotation.Followed{Domain: inviter.TrustDomain, Origin: rotation.Invited}.Follow(token.Federation, inviter.Cluster, []byte(inviter.Bundle), a.KeyUpdates)
	if followed.Roots == "" {
		return "", ErrNotTheInviter
	}
	return string(followed.Bundle(inviter.Cluster)), nil
}
