package storage

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// checkSign finds a check that only a database has. It finds a pooler too, whose pods keep nothing themselves.
func checkSign(annotations map[string]string) string {
	if annotations[api.AnnotationPrimaryCheck] != "" {
		return "the export has a primary check"
	}
	for _, protocol := range []federation.CheckProtocol{federation.CheckPostgreSQL, federation.CheckMySQL, federation.CheckRedis} {
		if strings.EqualFold(annotations[api.AnnotationHealthCheck], string(protocol)) {
			return fmt.Sprintf("the export has a %s health check", protocol)
		}
	}
	return ""
}

// portSign finds a port of a database or a broker. Endpoints that are no pods cannot be looked into, so with those it finds
// every port that is not a web server's.
func portSign(export Export, external bool) string {
	for _, p := range export.Service.Spec.Ports {
		if p.Protocol != corev1.ProtocolTCP {
			continue
		}
		words := strings.FieldsFunc(strings.ToLower(p.Name+"-"+ptr.Deref(p.AppProtocol, "")), func(r rune) bool { return r == '-' || r == '/' })
		if hasAny(words, monitoringWords) {
			continue
		}
		numbers := append(targetPorts(export, p.Name), p.Port)
		switch web := hasAny(words, webWords); {
		case hasAny(numbers, httpDataPorts), !web && (hasAny(words, dataWords) || hasAny(numbers, dataPorts)):
			return fmt.Sprintf("port %d is a database's or a broker's", p.Port)
		case external && !web && !hasAny(numbers, webPorts):
			return fmt.Sprintf("port %d leads to endpoints that are no pods, such as a managed database", p.Port)
		}
	}
	return ""
}

// targetPorts are the endpoints' numbers for a port of the Service.
func targetPorts(export Export, name string) (numbers []int32) {
	for i := range export.Slices {
		for _, p := range export.Slices[i].Ports {
			if p.Port != nil && ptr.Deref(p.Name, "") == name {
				numbers = append(numbers, *p.Port)
			}
		}
	}
	return numbers
}

func hasAny[T comparable](list, wanted []T) bool {
	return slices.ContainsFunc(list, func(one T) bool { return slices.Contains(wanted, one) })
}

// The words are parts of a port's name or appProtocol.
var (
	monitoringWords = []string{"metrics", "prometheus", "exporter", "health", "healthz"}
	webWords        = []string{"http", "https", "http2", "h2c", "grpc", "web", "ws", "wss", "dns"}
	dataWords       = []string{
		"sql", "postgres", "postgresql", "pgsql", "pgbouncer", "pgpool", "mysql", "mariadb", "mssql", "redis", "valkey", "mongo", "mongodb", "cql",
		"kafka", "amqp", "amqps", "mqtt",
	}
)

var (
	webPorts  = []int32{53, 80, 443, 8000, 8080, 8443, 50051}
	dataPorts = []int32{
		5432, 5433, 6432, 26257, // PostgreSQL, YugabyteDB, PgBouncer, CockroachDB
		3306, 33060, 6033, 6446, 6447, // MySQL, ProxySQL, MySQL Router
		1433, 1521, // SQL Server, Oracle
		6379, 6380, 26379, // Redis and its Sentinel
		27017, 27018, 9042, 7687, 2181, // MongoDB, Cassandra, Neo4j, ZooKeeper
		9092, 5671, 5672, 1883, 8883, 61616, // Kafka, AMQP, MQTT, ActiveMQ
	}
	// httpDataPorts are those of etcd, CouchDB, ClickHouse and Elasticsearch, which count under a web server's name too.
	httpDataPorts = []int32{2379, 5984, 8123, 9200}
)
