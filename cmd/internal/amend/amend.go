// Package amend asks an author's operator to change the federation's charter, and waits until the members
// follow it.
//
// It owns the request and the wait, and leaves every decision to the operator. One goroutine calls an Author.
//
// Invariants:
//  1. A call can be interrupted and repeated: an equal request has the same name, and changes nothing twice.
package amend

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	pollEvery = 200 * time.Millisecond
	// ReconnectWait covers an election in the store, an operator's new connection after its members have changed,
	// and the handover to a standby.
	ReconnectWait = 10 * time.Second
	// withdrawWithin bounds the clean-up after an interruption.
	withdrawWithin = 5 * time.Second
)

// Author is the cluster that makes a change.
type Author struct {
	Kube client.Client
	// Ask queries its leading operator. The policies called policy, which may be empty, come with their spec.
	Ask func(ctx context.Context, policy string) (explain.Authority, error)
	// Say prints one line.
	Say func(format string, args ...any)
}

// Settled returns what the operator knows. One that does not reach the policy store gets ReconnectWait to do so,
// and so do the operators of the needed members.
func (a Author) Settled(ctx context.Context, policy string, needed ...string) (now explain.Authority, err error) {
	_ = wait.PollUntilContextTimeout(ctx, pollEvery, ReconnectWait, true, func(context.Context) (bool, error) { // the last answer stands
		now, err = a.Ask(ctx, policy)
		away := slices.ContainsFunc(now.Members, func(m explain.AuthorityMember) bool { return m.Away && slices.Contains(needed, m.Name) })
		return now.Current && !away, err
	})
	return now, err
}

// Ready returns what the operator knows, or why it cannot make a change now.
func (a Author) Ready(ctx context.Context, policy string) (explain.Authority, error) {
	now, err := a.Settled(ctx, policy)
	switch {
	case err != nil:
		return now, err
	case now.Recover != "":
		return now, errors.New("nothing was changed. " + explain.RecoverAdvice(now.Recover))
	case !now.Current:
		return now, errors.New("this cluster's operator does not reach the policy store, so nothing was changed: see `causewayctl status`")
	case now.Obstacle != "":
		return now, errors.New(now.Obstacle)
	}
	return now, nil
}

// Amend makes a change, and returns when every member that reaches the policy store has read it.
func (a Author) Amend(ctx context.Context, change federation.Amendment) (explain.Authority, error) {
	before, err := a.Ready(ctx, "")
	if err != nil {
		return before, err
	}
	request, err := json.Marshal(change)
	if err != nil {
		return before, err
	}
	key := fmt.Sprintf("%s%.8x", api.AnnotationAmendPrefix, sha256.Sum256(request))
	if err = a.annotate(ctx, key, string(request)); err == nil {
		err = a.awaitAnswer(ctx, key)
	}
	if err != nil {
		if ctx.Err() != nil && (change.Locate != nil || len(change.Revoke) > 0) && a.withdraw(ctx, key) == nil {
			err = fmt.Errorf("the operator had not confirmed the change, so the request is withdrawn: run the command again: %w", ctx.Err())
		}
		return before, err
	}
	return a.awaitMembers(ctx)
}

// withdraw deletes the request of a call whose context has ended. An operator that returns hours later would
// otherwise put a location over a newer one, or revoke a policy or a fence that has changed since.
func (a Author) withdraw(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawWithin)
	defer cancel()
	return a.annotate(ctx, key, "")
}

// annotate sets an annotation of the MeshFederation; "" deletes it. The patch names nothing else, so it cannot
// conflict with the operator's writes or with other commands.
func (a Author) annotate(ctx context.Context, key, value string) error {
	f, err := removal.InForce(ctx, a.Kube)
	if err != nil {
		return err
	}
	annotations := map[string]*string{key: nil}
	if value != "" {
		annotations[key] = &value
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if err != nil {
		return err
	}
	if err := a.Kube.Patch(ctx, f, client.RawPatch(types.MergePatchType, patch)); err != nil {
		return fmt.Errorf("annotating MeshFederation %s: %w", f.Name, err)
	}
	return nil
}

func (a Author) awaitAnswer(ctx context.Context, key string) error {
	var answer string
	err := wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		f, err := removal.InForce(ctx, a.Kube)
		if err != nil {
			return false, err
		}
		answer = f.Annotations[key]
		return answer == "" || strings.HasPrefix(answer, api.AmendmentRefused), nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("the change is not published yet, and the operator's log says why; it is tried until it succeeds, or until you run `kubectl annotate meshfederation --all %s-`: %w", key, err)
	case answer != "":
		return errors.Join(errors.New(strings.TrimPrefix(answer, api.AmendmentRefused)), a.annotate(ctx, key, ""))
	}
	return nil
}

func (a Author) awaitMembers(ctx context.Context) (now explain.Authority, err error) {
	var pending []string
	err = wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		next, err := a.Ask(ctx, "")
		if err != nil || !next.Current {
			return false, nil //nolint:nilerr // the leader may be changing
		}
		now, pending = next, Members(next, func(m explain.AuthorityMember) bool { return m.Pending })
		return len(pending) == 0, nil
	})
	if err != nil {
		return now, fmt.Errorf("the change is published, but %s has not applied it yet: run the command again to wait longer: %w", cmp.Or(strings.Join(pending, ", "), "this cluster"), err)
	}
	if away := Members(now, func(m explain.AuthorityMember) bool { return m.Away }); len(away) > 0 {
		a.Say("%s will follow when it reaches the policy store again", strings.Join(away, ", "))
	}
	return now, nil
}

// Members returns the names of the members of which is holds.
func Members(a explain.Authority, is func(explain.AuthorityMember) bool) (names []string) {
	for _, m := range a.Members {
		if is(m) {
			names = append(names, m.Name)
		}
	}
	return names
}
