package identity_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestABundleStandsInForTheIssuersMissingCA(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	cert, key := ca.Issue(id("us-east", identity.RoleGateway))
	for name, files := range map[string]map[string][]byte{
		"missing": {"tls.crt": cert, "tls.key": key},
		"empty":   {"tls.crt": cert, "tls.key": key, "ca.crt": nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			write := func(path string, data []byte) {
				if err := os.WriteFile(path, data, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			path, bundle, source := t.TempDir(), filepath.Join(t.TempDir(), "ca.crt"), identity.NewSource()
			for file, data := range files {
				write(filepath.Join(path, file), data)
			}
			dir := identity.NewDir(path, source, slog.New(slog.DiscardHandler)).Deaf()
			dir.FallBackTo(bundle)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() { _ = dir.Run(ctx) }()
			synctest.Wait()
			if err := dir.Problem(); source.Ready() || err == nil || !strings.Contains(err.Error(), "spec.trustBundles") {
				t.Errorf("%s, and no bundle: %v", name, err)
			}
			write(bundle, ca.Bundle())
			time.Sleep(1500 * time.Millisecond) // virtual: it looks every second
			if !source.Ready() {
				t.Errorf("%s: %v", name, dir.Problem())
			}
		})
	}
}
