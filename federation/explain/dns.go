package explain

// DNS is the answer to GET /v1/dns: the result of one query for the zone clusterset.local, which the
// operator sends to the cluster's DNS as any pod would.
type DNS struct {
	// Resolves is true if the answer came from Causeway's DNS servers.
	Resolves bool `json:"resolves"`
	// Reason is one of the condition DNSReady. It is empty if no query was sent, because the operator
	// runs outside a pod or Causeway's DNS servers are not installed.
	Reason string `json:"reason,omitempty"`
	// Message says what was seen.
	Message string `json:"message,omitempty"`
	// Remedy says what to do, in sentences. It is empty unless the query failed.
	Remedy string `json:"remedy,omitempty"`
	// Nodes is absent if the operator knows no ready DNS server or gateway.
	Nodes *NodeNetwork `json:"nodes,omitempty"`
}

// NodeNetwork is what the operator's connections to pods of its own cluster show of the firewall between nodes.
// Addresses are ip:port.
type NodeNetwork struct {
	// DNSServers is the number of Causeway's ready DNS servers that were asked.
	DNSServers int `json:"dnsServers"`
	// NoTCP are those that did not answer over TCP.
	NoTCP []string `json:"noTCP,omitempty"`
	// NoUDP are those that answered over TCP, but not over UDP.
	NoUDP []string `json:"noUDP,omitempty"`
	// Gateways is the number of ready gateways that were dialled, at an unused port of the range for imports.
	Gateways int `json:"gateways"`
	// SilentGateways are those that neither accepted nor refused the connection.
	SilentGateways []string `json:"silentGateways,omitempty"`
}
