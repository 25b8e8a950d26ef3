package httpproxy

import "github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"

func parseHTTP1(raw, method string) (*Head, error) { return new(headSlot).parseHTTP1(raw, method) }

func requestHead(fields h2.Fields) (*Head, int64, error) {
	h := new(Head)
	length, err := h.setRequest(fields)
	return h, length, err
}

func responseHead(fields h2.Fields) (*Head, error) {
	h := new(Head)
	if err := h.setResponse(fields); err != nil {
		return nil, err
	}
	return h, nil
}
