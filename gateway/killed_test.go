package gateway_test

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// podVariable makes a copy of the test's process the gateways in front of a pod.
const podVariable = "GATEWAY_TEST_POD"

func TestAKilledGatewayResetsBothEnds(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		if pod := os.Getenv(podVariable); pod != "" {
			_, _ = io.WriteString(os.Stdout, at.imports(t, httpExport{pods: []string{pod}, appProtocol: "tcp"}).address+"\n")
			_, _ = io.Copy(io.Discard, os.Stdin) // until the test has gone
			return
		}
		atPod := make(chan error, 1)
		pod := rawPod(t, func(c net.Conn) {
			if n, err := io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c}); n > 0 {
				atPod <- err
			}
		})
		gateways := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name()) //nolint:gosec // this test
		gateways.Env = append(os.Environ(), podVariable+"="+pod)
		_, inErr := gateways.StdinPipe()
		out, outErr := gateways.StdoutPipe()
		if err := errors.Join(inErr, outErr, gateways.Start()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = gateways.Wait() })
		address, _ := bufio.NewReader(out).ReadString('\n')
		client, err := new(net.Dialer).DialContext(t.Context(), "tcp", strings.TrimSpace(address))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		_, _ = client.Write([]byte("x"))
		if _, err := client.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		_ = gateways.Process.Kill()
		_, atClient := io.ReadAll(client)
		if err := <-atPod; !errors.Is(atClient, syscall.ECONNRESET) || !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the client has got %v, and the pod %v", atClient, err)
		}
	})
}
