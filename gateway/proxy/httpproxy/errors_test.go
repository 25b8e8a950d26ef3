package httpproxy

import (
	"net/http"
	"reflect"
	"testing"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
)

func TestAPreparedErrorIsTheSameResponse(t *testing.T) {
	plain := Error{Status: http.StatusServiceUnavailable, Type: "connection_limit_reached", Detail: "100 % busy"}
	prepared := new(plain).Prepare()
	for _, request := range []*Head{
		request1(t, "POST / HTTP/1.1\r\n\r\n"), request1(t, "HEAD / HTTP/1.1\r\n\r\n"), {Method: http.MethodGet}, {Method: http.MethodHead},
		{Method: http.MethodPost, fields: h2.Fields{{Name: "content-type", Value: "application/grpc+proto"}}},
	} {
		if got, want := prepared.response(request), plain.response(request); !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: got %+v, want %+v", request, got, want)
		}
	}
}
