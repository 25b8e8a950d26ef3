package httpproxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
)

// transcript is a pod that notes what it is sent.
type transcript struct {
	Exchange
	text string
}

func (x *transcript) Write(p Part) error {
	if p.Head != nil && !p.Head.HTTP2() {
		x.text += p.Head.v1.Raw
	} else if p.Head != nil {
		x.text += fmt.Sprint(p.Head.fields)
	}
	x.text += string(p.Data) + fmt.Sprint(p.Trailer)
	return nil
}

func TestNoCallerOfAClientPassesWithoutAPolicy(t *testing.T) {
	v1 := func(fields string) *Head {
		head, err := new(headSlot).parseHTTP1("POST / HTTP/1.1\r\nHost: kept\r\n"+fields+"\r\n", "")
		if err != nil {
			t.Fatal(err)
		}
		return head
	}
	plain, forged := h2.Fields{{Name: "other", Value: "kept"}}, h2.Fields{{Name: "other", Value: "kept"}, {Name: "causeway_caller", Value: "forged"}}
	for name, request := range map[string]Part{
		"a header":            {Head: v1("causeway.CALLER: forged\r\n")},
		"a trailer":           {Head: v1("Transfer-Encoding: chunked\r\n"), Data: []byte("0\r\nCauseway-Caller: forged\r\n\r\n")},
		"a header of HTTP/2":  {Head: &Head{fields: forged}},
		"a trailer of HTTP/2": {Head: &Head{fields: plain}, Trailer: forged},
	} {
		pod := &transcript{}
		err := Unstamp(pod, request.Head).Write(request)
		if got := strings.ToLower(pod.text); err != nil || strings.Contains(got, "caller") || !strings.Contains(got, "kept") {
			t.Errorf("%s: the pod gets %q, %v", name, pod.text, err)
		}
	}
}
