package mesh

import (
	"github.com/causeway-mesh/causeway/federation/pki"
)

// Root returns a copy of the federation's root CA, whose Validity the caller may change.
func (m *Mesh) Root() *pki.Authority {
	root := *m.root
	return &root
}
