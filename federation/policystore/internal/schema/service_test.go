package schema

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/causeway-mesh/causeway/federation"
)

var exportRef = Ref{Cluster: "a", Namespace: "n", Name: "s"}

func bareExport() federation.Export {
	return federation.Export{
		Cluster: "a", Service: federation.ServiceName{Namespace: "n", Name: "s"}, Order: 1,
		Ports: []federation.ExportedPort{{Name: "tcp", Port: 53, Protocol: federation.TCP}},
	}
}

// largestExport has as many pods and as much metadata as may be, with the longest names and addresses.
func largestExport() federation.Export {
	x := bareExport()
	x.OtherPorts = []federation.ExportedPort{{Name: "udp", Port: 53, Protocol: federation.UDP}}
	metadata := map[string]string{"a": strings.Repeat("x", 8<<10)}
	x.Properties = &federation.ServiceProperties{
		SessionAffinity: true, AffinitySeconds: 10, InternalTrafficPolicy: "Local", TrafficDistribution: "PreferClose", PublishNotReady: true,
		IPFamilies: []federation.IPFamily{federation.IPv4, federation.IPv6}, Labels: metadata, Annotations: metadata,
		BoundBypasses: slices.Repeat([]string{strings.Repeat("x", 63)}, federation.MaxBypasses), UnboundBypass: true,
	}
	x.Pods = []federation.PodSet{{Ports: x.AllPorts()}}
	for n := range federation.MaxExportPods {
		x.Pods[0].Pods = append(x.Pods[0].Pods, federation.Pod{
			Hostname: fmt.Sprintf("%063d", n), Ready: n%2 == 0, Undialable: n%3 == 0,
			Addresses: []netip.Addr{netip.MustParseAddr("100.100.100.100"), netip.MustParseAddr("fd00:1111:2222:3333:4444:5555:6666:7777")},
		})
	}
	return x
}

func TestPropertiesPortsAndPodsComeBackAndAreTakenBack(t *testing.T) {
	var held []byte
	for _, x := range []federation.Export{largestExport(), bareExport()} {
		var err error
		if held, err = EncodeExport(x, held); err != nil {
			t.Fatal(err)
		}
		got, err := DecodeExport(exportRef, held)
		if d := cmp.Diff(x, got, cmpopts.EquateComparable(netip.Addr{})); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
	}
}

func TestTheFieldPortsHasOnlyTCPPorts(t *testing.T) {
	value, err := EncodeExport(largestExport(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var released struct {
		SchemaVersion int
		Ports         []portValue
	}
	if err := json.Unmarshal(value, &released); err != nil || released.SchemaVersion != 1 || len(released.Ports) != 1 || released.Ports[0].Protocol != federation.TCP {
		t.Errorf("%+v, %v", released, err)
	}
}

func TestUnusablePodsAndPortsAreLeftOutAndTheExportCounts(t *testing.T) {
	pods := []string{
		`{"hostname":"good","addresses":["10.0.0.1"]}`, `{"hostname":"good","addresses":["10.0.0.2"]}`, `{"hostname":"no.label","addresses":["10.0.0.3"]}`,
		`{"hostname":"nowhere"}`, `{"addresses":["example.org"]}`, `{"addresses":["10.0.0.4","10.0.0.5"]}`, `{"addresses":["fe80::1%eth0"]}`,
	}
	for n := range federation.MaxExportPods {
		pods = append(pods, fmt.Sprintf(`{"addresses":["10.0.1.%d"]}`, n))
	}
	x, err := DecodeExport(exportRef, []byte(`{"schemaVersion":1,"order":1,"otherPorts":[{"port":1,"protocol":"TCP"},{"port":0,"protocol":"UDP"},{"port":2,"protocol":"QUIC"}],`+
		`"pods":[{"pods":[`+strings.Join(pods, ",")+`]}]}`))
	if err != nil || len(x.OtherPorts) != 0 || len(x.Pods) != 1 {
		t.Fatalf("%+v, %v", x, err)
	}
	if got := x.Pods[0].Pods; len(got) != federation.MaxExportPods || got[0].Addresses[0].String() != "10.0.0.1" || got[1].Name() != "10-0-1-0" {
		t.Errorf("%d pods, the first are %+v", len(got), got[:2])
	}
}

func TestOnlyAFewValidNamesOfBypassesAreRead(t *testing.T) {
	x, valid := bareExport(), slices.Repeat([]string{"db"}, federation.MaxBypasses)
	x.Properties = &federation.ServiceProperties{BoundBypasses: slices.Concat([]string{"no name"}, valid, valid)}
	value, err := EncodeExport(x, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeExport(exportRef, value); err != nil || !slices.Equal(got.Properties.BoundBypasses, valid) {
		t.Errorf("got %+v, %v", got.Properties, err)
	}
}
