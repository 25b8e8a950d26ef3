package main

import (
	"context"
	"os"

	"github.com/miekg/dns"
)

// nameServer answers each query on port 5353, over UDP and TCP, with the text CLUSTER/dns until ctx ends.
func nameServer(ctx context.Context) error {
	answer := dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		for _, q := range query.Question {
			reply.Answer = append(reply.Answer, &dns.TXT{
				Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeTXT, Class: dns.ClassINET},
				Txt: []string{os.Getenv("CLUSTER") + "/dns"},
			})
		}
		_ = w.WriteMsg(reply) // the client notices
	})
	failed := make(chan error, 2)
	for _, network := range []string{"udp", "tcp"} {
		go func() { failed <- dns.ListenAndServe(":5353", network, answer) }()
	}
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return nil
	}
}
