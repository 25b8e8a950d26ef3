package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestAServiceThatFailsDoesNotStopTheOthers(t *testing.T) {
	services := []client.ObjectKey{{Namespace: "shop", Name: "cart"}, {Namespace: "shop", Name: "typo"}, {Namespace: "shop", Name: "stock"}}
	var tried []client.ObjectKey
	err := forEachService(t.Context(), services, time.Minute, func(_ context.Context, service client.ObjectKey) error {
		if tried = append(tried, service); service.Name == "typo" {
			return errors.New("no such Service")
		}
		return nil
	})
	if !slices.Equal(tried, services) || err == nil || err.Error() != "shop/typo: no such Service" {
		t.Errorf("tried %v: %v", tried, err)
	}
}

func TestAMalformedNameStopsExportBeforeTheFirstService(t *testing.T) {
	if _, err := ctl(t, "export", "-n", "shop", "cart", "No_Name", "--kubeconfig", "absent"); err == nil || !strings.Contains(err.Error(), `"shop/No_Name" names no Service`) {
		t.Errorf("got %v", err)
	}
}
