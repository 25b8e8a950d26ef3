package http1

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// FuzzEdit checks that an edited request or response is read again as what Edit says that it is.
func FuzzEdit(f *testing.F) {
	f.Add("POST / HTTP/1.1\r\nContent-Length: 3\r\nConnection: x, close\r\nx: 1\r\ny: 2\r\n\r\n", "X", "1", "y")
	f.Add("HTTP/1.1 200 OK\nx: 1\n 2\nTransfer-Encoding: chunked\n\n", "x", "2", "y")
	f.Add("HTTP/1.0 200 OK\r\nConnection: keep-alive,,X\r\ny: 1\r\n\t2\r\n\r\n", "x", "", "y")
	f.Fuzz(func(t *testing.T, raw, name, value, removed string) {
		filters := httprule.Filters{ResponseHeaders: httprule.HeaderChanges{Remove: []string{removed}, Set: httprule.Fields{{Name: name, Value: value}}}}
		if filters.Validate(&httprule.Match{}) != nil {
			return
		}
		for _, parse := range []func(string) (*Head, error){ParseRequest, func(raw string) (*Head, error) { return ParseResponse(raw, "GET") }} {
			before, err := parse(raw)
			if err != nil {
				continue
			}
			edited := before.Edit(&filters.ResponseHeaders)
			again, err := parse(edited.Raw)
			if err != nil || again.Length != before.Length || again.Persistent != before.Persistent || !slices.Equal(again.AppendTo(nil, ""), edited.AppendTo(nil, "")) {
				t.Fatalf("%+v is read as %+v: %v", edited, again, err)
			}
			sent, err := parse(string(edited.AppendTo(nil, "")))
			if err != nil || !slices.Equal(slices.Collect(sent.Values(name)), []string{value}) || !equalFold(name, removed) && sent.Get(removed) != "" {
				t.Fatalf("%+v is sent: %v", sent, err)
			}
		}
	})
}
