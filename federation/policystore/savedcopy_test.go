package policystore_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// The oldest export's labels select a service's policies, and its copy of the data serves.
func TestASavedCopyHasTheOldestExportFirst(t *testing.T) {
	service, snapshot := federation.ServiceName{Namespace: "shop", Name: "db"}, schema.Snapshot{Federation: "prod"}
	for _, e := range []federation.Export{{Cluster: "eu-west", Order: 2}, {Cluster: "us-west", Order: 1}} {
		e.Service, e.Ports = service, []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}}
		value, err := schema.EncodeExport(e, nil)
		if err != nil {
			t.Fatal(err)
		}
		snapshot.Items = append(snapshot.Items, schema.SnapshotItem{Key: schema.NewKeys("prod").Export(e.Cluster, service), Value: value})
	}
	data, err := schema.EncodeSnapshot(snapshot)
	if err != nil {
		t.Fatal(err)
	}
	saved, err := policystore.ReadSavedCopy(data)
	if exports := saved.Exports[service]; err != nil || len(exports) != 2 || exports[0].Cluster != "us-west" {
		t.Errorf("%v: %+v", err, exports)
	}
}
