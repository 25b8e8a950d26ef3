// Package dataplane groups what operators and gateways share: the route table and the feeds that carry it, access rules,
// HTTP rules, outlier detection, the meaning of a call's status, and the cutting of connections in a drill.
//
// Its packages may import federation and the helpers in internal. A gateway links all of them, so none may import a decision of the control plane.
package dataplane
