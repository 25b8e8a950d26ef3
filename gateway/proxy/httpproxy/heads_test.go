package httpproxy

import "github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"

func requestHead(fields h2.Fields) (*Head, error) {
	h := new(Head)
	_, err := h.setRequest(fields)
	return h, err
}

func responseHead(fields h2.Fields) (*Head, error) {
	h := new(Head)
	if err := h.setResponse(fields); err != nil {
		return nil, err
	}
	return h, nil
}
