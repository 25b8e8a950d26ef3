package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestExplainTellsTCPAndUDPPortsOfOneNumberApart(t *testing.T) {
	tcp := federation.ServicePort{Service: federation.ServiceName{Namespace: "infra", Name: "dns"}, Port: 53}
	udp := tcp
	udp.Protocol = federation.UDP
	services := explain.Services(map[federation.ServicePort]routing.Decision{udp: {Port: udp}, tcp: {Port: tcp}}, nil)
	var out strings.Builder
	explainTable(&out, services)
	if text := out.String(); !strings.HasPrefix(text, "infra/dns:53 from") || !strings.Contains(text, "\ninfra/dns:53/UDP from") {
		t.Errorf("it prints:\n%s", text)
	}
	data, err := json.Marshal(services)
	if text := string(data); err != nil || strings.Count(text, `"protocol"`) != 1 || !strings.Contains(text, `"port":53,"protocol":"UDP"`) {
		t.Errorf("the JSON is %s (%v)", data, err)
	}
}
