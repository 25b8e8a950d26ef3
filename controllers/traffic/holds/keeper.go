// Package holds saves in a ConfigMap which failed clusters are held as a last resort until a manual failback. These holds
// then survive a change of leader, even if the policy store is unreachable. So do failed preflight checks.
//
// It owns that ConfigMap. The engine decides which clusters are held. The package runs only in the leading operator.
//
// Invariants:
//  1. A leader reads the ConfigMap before writing it, and never overwrites a later leader's record.
//  2. A federation without manual failback or a failed check gets no ConfigMap.
package holds

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// pollEvery is the interval between checks for changes in the engine's holds. retryAfter is the delay after a failed API request.
	pollEvery, retryAfter = 200 * time.Millisecond, 2 * time.Second
	requestTimeout        = 5 * time.Second
	recordKey, epochKey   = "record", "epoch"
)

// Engine is what a Keeper asks of federation/engine.
type Engine interface {
	View() *reconcile.View
	RecallHolds(epoch uint64, record federation.HoldRecord)
}

// Keeper reads the ConfigMap at the start of a leader's term, and writes it after each change.
type Keeper struct {
	Client client.Client
	// Reader must not cache.
	Reader    client.Reader
	Engine    Engine
	Namespace string

	// epoch is the leader term in which the ConfigMap was loaded, and found is the writer's term that it contained then.
	// stored is the record last read or written.
	epoch  uint64
	found  string
	stored *federation.HoldRecord
}

// Name is the controller's name in logs.
func (k *Keeper) Name() string { return "holds" }

// Register adds the keeper to mgr.
func (k *Keeper) Register(mgr ctrl.Manager) error {
	k.Engine.RecallHolds(0, federation.HoldRecord{})
	return mgr.Add(k)
}

// Start keeps the ConfigMap in sync with the engine's holds until ctx ends.
func (k *Keeper) Start(ctx context.Context) error {
	for {
		pause := pollEvery
		if err := k.sync(ctx); err != nil && ctx.Err() == nil {
			ctrl.LoggerFrom(ctx).Error(err, "keeping the holds of manual failback failed, and is retried", "configmap", memory.HoldsName)
			pause = retryAfter
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

func (k *Keeper) sync(ctx context.Context) error {
	view := k.Engine.View()
	unchanged := view.HoldRecord == nil || reflect.DeepEqual(view.HoldRecord, k.stored)
	if !view.Leading || k.epoch == view.Epoch && unchanged {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	object := &corev1.ConfigMap{Namespace: k.Namespace, Name: memory.HoldsName, Labels: map[string]string{api.LabelManagedBy: api.ManagedBy}}
	if err := k.Reader.Get(ctx, client.ObjectKeyFromObject(object), object); client.IgnoreNotFound(err) != nil {
		return err
	}
	if k.epoch == view.Epoch {
		return k.write(ctx, object, view.HoldRecord)
	}
	k.epoch, k.found, k.stored = view.Epoch, object.Data[epochKey], &federation.HoldRecord{}
	err := json.Unmarshal([]byte(cmp.Or(object.Data[recordKey], "{}")), k.stored) // after an error, other members tell the holds again
	k.Engine.RecallHolds(k.epoch, *k.stored)
	return err
}

func (k *Keeper) write(ctx context.Context, object *corev1.ConfigMap, record *federation.HoldRecord) error {
	// A higher term means a later leader, unless it was already there when this term began. That can happen after a restore.
	if writer, _ := strconv.ParseUint(object.Data[epochKey], 10, 64); writer > k.epoch && object.Data[epochKey] != k.found {
		return errors.New("a later leader has written it")
	}
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	object.Data = map[string]string{recordKey: string(text), epochKey: strconv.FormatUint(k.epoch, 10)}
	if object.ResourceVersion == "" {
		err = k.Client.Create(ctx, object)
	} else {
		err = k.Client.Update(ctx, object)
	}
	if err == nil {
		k.stored = record
	}
	return err
}
