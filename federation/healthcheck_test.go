package federation_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var checkedPorts = []federation.ExportedPort{{Name: "sql", Port: 5432}, {Name: "admin", Port: 8008}}

func TestHealthCheckSettingsTakeDefaults(t *testing.T) {
	for _, c := range []struct {
		settings federation.HealthCheckSettings
		ports    []federation.ExportedPort
		want     federation.HealthCheck
		port     uint16
	}{
		{federation.HealthCheckSettings{Protocol: "HTTP"}, checkedPorts[:1], federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/", Interval: time.Second}, 5432},
		{
			federation.HealthCheckSettings{Protocol: "https", Port: "admin", Path: "/up?deep=1", Interval: "500ms"}, checkedPorts,
			federation.HealthCheck{Protocol: federation.CheckHTTPS, Path: "/up?deep=1", Interval: 500 * time.Millisecond}, 8008,
		},
		{
			federation.HealthCheckSettings{Protocol: "gRPC", Port: "8008", Service: "shop.Cart"}, checkedPorts,
			federation.HealthCheck{Protocol: federation.CheckGRPC, Service: "shop.Cart", Interval: time.Second}, 8008,
		},
		{federation.HealthCheckSettings{Protocol: "postgresql", Port: "05432"}, checkedPorts, federation.HealthCheck{Protocol: federation.CheckPostgreSQL, Interval: time.Second}, 5432},
		{
			federation.HealthCheckSettings{Protocol: "HTTP", Port: "8008", Path: "/primary", Primary: true}, checkedPorts[:1],
			federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/primary", Interval: time.Second, PodPort: 8008, Primary: true}, 5432,
		},
	} {
		if got, port, err := c.settings.Parse(c.ports); err != nil || got != c.want || port != c.port {
			t.Errorf("%+v gives %+v on port %d, %v", c.settings, got, port, err)
		}
	}
}

func TestBadHealthCheckSettingsNameCauseAndRemedy(t *testing.T) {
	type settings = federation.HealthCheckSettings
	for want, s := range map[string]settings{
		"health-check is not set: write HTTP":                   {Port: "sql", Path: "/"},
		`health-check "UDP" is no protocol: write HTTP`:         {Protocol: "UDP", Port: "sql"},
		`health-check-send cannot be read at "\\q": write`:      {Protocol: "TCP", Port: "sql", Send: `a\q`},
		`health-check-send cannot be read at "\n"`:              {Protocol: "TCP", Port: "sql", Send: "a\n"},
		`health-check-expect cannot be read at "é"`:             {Protocol: "TCP", Port: "sql", Expect: "é"},
		"health-check-expect has 1025 bytes":                    {Protocol: "TCP", Port: "sql", Expect: strings.Repeat("a", 1025)},
		"health-check-send is only for TCP":                     {Protocol: "Redis", Port: "sql", Send: "a"},
		"primary-check cannot be MySQL":                         {Protocol: "mysql", Port: "sql", Primary: true},
		"primary-check-expect is not set":                       {Protocol: "TCP", Port: "sql", Primary: true},
		"several TCP ports: write one of 5432, 8008":            {Protocol: "HTTP"},
		`"90900" is no TCP port of the Service: write the name`: {Protocol: "HTTP", Port: "90900"},
		`"/a\r\nHost: b" has a control character`:               {Protocol: "HTTP", Port: "sql", Path: "/a\r\nHost: b"},
		`"/\x7f" has a control character`:                       {Protocol: "HTTP", Port: "sql", Path: "/\x7f"},
		`"http://other.example/" is no URL path: write one`:     {Protocol: "HTTP", Port: "sql", Path: "http://other.example/"},
		`"/100%" is no URL path`:                                {Protocol: "HTTP", Port: "sql", Path: "/100%"},
		"has 1025 bytes: shorten it to 1024":                    {Protocol: "HTTP", Port: "sql", Path: strings.Repeat("/", 1025)},
		"interval 499ms is out of range: write 500ms to 5m0s":   {Protocol: "HTTP", Port: "sql", Interval: "499ms"},
		"interval 1h0m0s is out of range":                       {Protocol: "HTTP", Port: "sql", Interval: "1h"},
		`interval "5" is no duration: write one such as 2s`:     {Protocol: "HTTP", Port: "sql", Interval: "5"},
		"health-check-service is only for GRPC: remove it":      {Protocol: "HTTP", Port: "sql", Service: "a"},
		"health-check-path is only for HTTP and HTTPS: remove":  {Protocol: "GRPC", Port: "sql", Path: "/"},
		`health-check-service "a\x00" has a control character,`: {Protocol: "GRPC", Port: "sql", Service: "a\x00"},
	} {
		if got, _, err := s.Parse(checkedPorts); err == nil || !strings.Contains(err.Error(), want) || got != (federation.HealthCheck{}) {
			t.Errorf("want %q, got %+v, %v", want, got, err)
		}
	}
	if _, _, err := (settings{Protocol: "HTTP"}).Parse(nil); err == nil || !strings.Contains(err.Error(), "needs a TCP port") {
		t.Errorf("without ports: %v", err)
	}
}
