// Package dnswatch resolves the zone clusterset.local through the cluster's DNS, as any pod would, and
// says why that fails. Query also tries what a firewall between the nodes admits.
//
// It owns the query, its interval, the metric and the content of the condition DNSReady. It leaves
// writing the condition to controllers/member/federation, and the forwarding rule to controllers/setup/clusterdns.
//
// The manager runs it in every replica, so that a new leader has a result at once. Query and Condition
// may be called from any goroutine.
//
// Invariants:
//  1. No query is sent without name servers, or without the Service causeway-dns.
//  2. The condition becomes False only after failedRounds rounds in a row, and not within setupTime of
//     the Service's creation.
//  3. The metric is 1 exactly while this replica's result is False.
//  4. A message has no text from a DNS answer, and nothing that differs between two equal failures.
package dnswatch
