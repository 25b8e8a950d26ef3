package controllers

import (
	"context"
	"errors"

	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// ImportState says why a service has no ServiceImport that leads to the gateways. It reads only the controllers' cache.
// Any goroutine may call it.
func (r *Runner) ImportState(ctx context.Context, name federation.ServiceName) (explain.Import, error) {
	cache := r.cache.Load()
	if cache == nil {
		return explain.Import{}, errors.New("the controllers do not run")
	}
	return serviceimport.State(ctx, *cache, r.deps.Engine.View(), name)
}
