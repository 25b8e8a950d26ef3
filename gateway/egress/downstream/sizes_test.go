package downstream

import (
	"testing"
)

func TestAClientsOwnSizesComeBeforeItsServices(t *testing.T) {
	b := &backend{usual: new(sizes)}
	b.usual.request.Store(1000)
	b.usual.response.Store(2000)
	if request, response := b.expect(-1); request != 1000 || response != 2000 {
		t.Errorf("a new client expects %d and %d bytes", request, response)
	}
	b.own.response.Store(100)
	if request, response := b.expect(7); request != 7 || response != 100 {
		t.Errorf("a client with sizes of its own expects %d and %d bytes", request, response)
	}
}
