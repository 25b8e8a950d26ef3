//go:build compat

package compat_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
)

// tableOf loads the kept table of a cluster's gateway. An old table is refused, so it does that in virtual
// time, at the moment when the file was written.
func tableOf(cluster federation.ClusterName, domain federation.TrustDomain) func(*testing.T, string) facts {
	return func(t *testing.T, dir string) (f facts) {
		file, err := os.Stat(filepath.Join(dir, "table"))
		must(t, err)
		synctest.Test(t, func(t *testing.T) {
			<-time.After(time.Until(file.ModTime()))
			owner := lasttable.Owner{Federation: recordedFederation, Cluster: cluster, TrustDomain: domain}
			table, _, err := lasttable.New(dir, owner, slog.New(slog.DiscardHandler)).Load()
			must(t, err)
			f = factsOf(table)
		})
		return f
	}
}
