package policystore

import (
	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// sizeMetrics are those of the member that has last answered askAlarms.
type sizeMetrics struct{ database, quota prometheus.Gauge }

func newSizeMetrics() sizeMetrics {
	return sizeMetrics{
		database: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "causeway_policystore_database_bytes",
			Help: "Size of the database file of the store's member that has answered last. This is what counts against the quota.",
		}),
		quota: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "causeway_policystore_quota_bytes",
			Help: "Database quota of the store's member that answered last; 0 if its version of etcd does not report one.",
		}),
	}
}

func (m sizeMetrics) set(status *pb.StatusResponse) {
	m.database.Set(float64(status.DbSize))
	m.quota.Set(float64(status.DbSizeQuota))
}
