package socket

import (
	"io"
	"testing"
)

func TestCheckDeliveryTellsACloseFromAHalfClose(t *testing.T) {
	for _, closes := range []bool{false, true} {
		client, server := pair(t)
		if _ = client.CloseWrite(); closes {
			_ = client.Close()
		}
		_, _ = io.ReadAll(server)
		reset := make(chan bool, 1)
		server.CheckDelivery(func(r bool) { reset <- r })
		_, _ = server.Write([]byte("late"))
		_ = server.Close() // as a relay does before the client's reaction has arrived
		if got := <-reset; got != closes {
			t.Errorf("client closes: %t; reset: %t", closes, got)
		}
		if got, err := io.ReadAll(client); !closes && (err != nil || string(got) != "late") {
			t.Errorf("the client has read %q, %v", got, err)
		}
	}
}
