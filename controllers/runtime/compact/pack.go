package compact

import (
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	discoveryv1 "k8s.io/api/discovery/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// packedKey is the only annotation of a packed EndpointSlice. The API server refuses a key with a space, so no
// user can set it, and a packed slice cannot be written back by mistake.
const packedKey = "packed endpoints"

// compressors take about 1 MiB each.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return w
}}

// pack replaces a slice's endpoints and annotations by their compressed encoding, which is about a tenth of the size.
// It leaves Causeway's own slices as they are: all of them are read when a gateway fails.
func pack(slice *discoveryv1.EndpointSlice) error {
	if len(slice.Endpoints) == 0 || slice.Labels[discoveryv1.LabelManagedBy] == api.ManagedBy {
		return nil
	}
	content := discoveryv1.EndpointSlice{Annotations: slice.Annotations, Endpoints: slice.Endpoints}
	encoded, encodeErr := content.Marshal()
	var packed strings.Builder
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(&packed)
	_, writeErr := w.Write(encoded)
	if err := errors.Join(encodeErr, writeErr, w.Close()); err != nil {
		return fmt.Errorf("packing EndpointSlice %s/%s: %w", slice.Namespace, slice.Name, err)
	}
	slice.Annotations, slice.Endpoints = map[string]string{packedKey: strings.Clone(packed.String())}, nil // without spare capacity
	return nil
}

// unpack undoes pack. slice may be a shallow copy of the cache's.
func unpack(slice *discoveryv1.EndpointSlice) error {
	packed, ok := slice.Annotations[packedKey]
	if !ok {
		return nil
	}
	var content discoveryv1.EndpointSlice
	encoded, err := io.ReadAll(flate.NewReader(strings.NewReader(packed)))
	if err = errors.Join(err, content.Unmarshal(encoded)); err != nil {
		return fmt.Errorf("unpacking EndpointSlice %s/%s: %w", slice.Namespace, slice.Name, err)
	}
	slice.Annotations, slice.Endpoints = content.Annotations, content.Endpoints
	return nil
}
