package httpport_test

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/cmd/internal/httpport"
)

func TestOnlyAPortThatLooksLikePlainHTTPAndSaysNothingGetsAHint(t *testing.T) {
	for port, want := range map[httpport.Port]string{
		{Name: "http", Number: 3000}:                          "http",
		{Name: "admin-http", Number: 9901}:                    "http",
		{Number: 8080}:                                        "http",
		{Name: "grpc-api", Number: 8080}:                      "grpc",
		{Name: "h2c", Number: 81}:                             "http2",
		{Name: "sql", Number: 5432}:                           "",
		{Name: "https", Number: 8080}:                         "",
		{Name: "grpc-tls", Number: 50051}:                     "",
		{Name: "web", Number: 443}:                            "",
		{Name: "http", Number: 80, Protocol: "UDP"}:           "",
		{Name: "http", Number: 80, AppProtocol: new("tcp")}:   "",
		{Name: "http", Number: 8080, AppProtocol: new("h2c")}: "",
	} {
		finding, remedy := port.Hint()
		if (finding == "") != (want == "") || want != "" && !strings.HasPrefix(remedy, "Set `appProtocol: "+want+"`") {
			t.Errorf("%+v: got %q, %q; want the guess %q", port, finding, remedy, want)
		}
	}
}
