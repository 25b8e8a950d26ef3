package main

import (
	"io"
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestExplainNamesTheRelay(t *testing.T) {
	s := explain.Service{Service: "shop/orders-db", Port: 5432, From: "eu-west", Goes: "us-east", Rule: "default", Candidates: []explain.Candidate{
		{Cluster: "us-east", In: true, LastResort: true, Reason: "Relayed", Via: "us-west", Share: 1, Want: 1},
	}}
	wantLine(t, table(t, func(w io.Writer) { explainTable(w, []explain.Service{s}) }), "us-east via us-west 0")
}
