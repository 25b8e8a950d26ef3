package rolloutclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

const (
	// effectTimeout is how long Pause, Resume and Undo wait for their effect.
	effectTimeout  = 30 * time.Second
	effectInterval = 200 * time.Millisecond
	// editAttempts bounds the writes of one request that lose against the operator's.
	editAttempts = 10
)

var errChanged = errors.New("was changed by somebody else at the same time: try again")

// ErrNotFound means that the policy was applied in another cluster or namespace, if at all.
var ErrNotFound = errors.New("this cluster has no RoutingPolicy")

// Client works on one RoutingPolicy, in the cluster where it was applied.
type Client struct {
	kube client.Client
	key  client.ObjectKey
}

// New returns a client of the policy at key. The scheme of kube must know RoutingPolicy.
func New(kube client.Client, key client.ObjectKey) Client { return Client{kube: kube, key: key} }

// Get reads the policy.
func (c Client) Get(ctx context.Context) (*Policy, error) {
	var p Policy
	err := c.kube.Get(ctx, c.key, &p.RoutingPolicy)
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("%w %s", ErrNotFound, c.key)
	}
	if err != nil {
		return nil, fmt.Errorf("reading RoutingPolicy %s: %w", c.key, err)
	}
	return &p, nil
}

// edit applies change to the policy, and writes the annotations if it changed them. It returns
// the policy as changed, and the message of change. If only the status has changed meanwhile, as it
// does all through a rollout, change is applied again.
func (c Client) edit(ctx context.Context, change func(*Policy) (string, error)) (*Policy, string, error) {
	p, err := c.Get(ctx)
	if err != nil {
		return nil, "", err
	}
	for attempt := 1; ; attempt++ {
		before := p.DeepCopy()
		message, err := change(p)
		if err == nil && !maps.Equal(before.Annotations, p.Annotations) {
			err = c.patch(ctx, before, p)
		}
		if !errors.Is(err, errChanged) || attempt == editAttempts {
			return p, message, err
		}
		now, unread := c.Get(ctx)
		if unread != nil || now.UID != before.UID || now.Generation != before.Generation || !maps.Equal(now.Annotations, before.Annotations) {
			return p, message, errors.Join(err, unread)
		}
		p = now
	}
}

// patch writes the difference between before and after (invariant 1).
func (c Client) patch(ctx context.Context, before *api.RoutingPolicy, after *Policy) error {
	err := c.kube.Patch(ctx, after.DeepCopy(), client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsConflict(err) {
		return fmt.Errorf("RoutingPolicy %s %w", c.key, errChanged)
	}
	if err != nil {
		return fmt.Errorf("updating RoutingPolicy %s: %w", c.key, err)
	}
	return nil
}

// await polls the policy until done, and returns it as it was last read, or else last.
func (c Client) await(ctx context.Context, last *Policy, done func(context.Context, *Policy) (bool, error)) (*Policy, error) {
	err := wait.PollUntilContextTimeout(ctx, effectInterval, effectTimeout, true, func(ctx context.Context) (bool, error) {
		p, err := c.Get(ctx)
		if err != nil {
			return false, err
		}
		last = p
		return done(ctx, p)
	})
	return last, err
}
