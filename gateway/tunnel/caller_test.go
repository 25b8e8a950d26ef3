package tunnel

import (
	"bytes"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

var callerOpen = Open{Port: sampleOpen.Port, Budget: time.Second, Client: netip.MustParseAddrPort("10.0.0.7:40000"),
	HTTP: HTTPRequest{Version: 1}, Caller: access.Caller{Namespace: "shop", ServiceAccount: "web"}}

// A released peer skips unknown flags, and the bytes behind the fields that it knows.
func TestTheCallerIsOnlyAFlagAndBytesAtTheEndOfOpen(t *testing.T) {
	if got, err := DecodeOpen(callerOpen.Append(nil)); err != nil || got != callerOpen {
		t.Errorf("got %+v, %v", got, err)
	}
	anonymous := callerOpen
	anonymous.Caller = access.Caller{}
	payload := callerOpen.Append(nil)
	payload[0] &^= flagCaller
	if got, err := DecodeOpen(payload); err != nil || got != anonymous || !bytes.HasPrefix(payload, anonymous.Append(nil)) {
		t.Errorf("without the flag: %+v, %v", got, err)
	}
}

func TestTheLongestOpenFitsIntoItsFrame(t *testing.T) {
	o, label := callerOpen, strings.Repeat("a", 63)
	o.Port.Service.Namespace, o.Port.Service.Name, o.Pod = label, label, strings.Repeat("a", 255)
	o.Caller = access.Caller{Namespace: label, ServiceAccount: strings.Repeat("a", 253)}
	if n := len(o.Append(nil)); n > MaxControl {
		t.Errorf("it has %d bytes", n)
	}
}

func TestACallerThatKubernetesCannotNameIsUnknown(t *testing.T) {
	for _, c := range []access.Caller{{Namespace: "shop"}, {Namespace: "shop", ServiceAccount: "web\"\r\nX: y"}} {
		o := callerOpen
		o.Caller = c
		if got, err := DecodeOpen(o.Append(nil)); err != nil || got.Caller.Known() {
			t.Errorf("%q reads as %q, %v", c, got.Caller, err)
		}
	}
	whole := callerOpen.Append(nil)
	if _, err := DecodeOpen(whole[:len(whole)-1]); !errors.Is(err, ErrBadFrame) {
		t.Errorf("a caller that is cut short: %v", err)
	}
}
