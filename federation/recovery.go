package federation

import "cmp"

// Recovery names one start of a new policy store from what the survivors held. The zero value is the first store.
type Recovery struct {
	// Number counts a federation's recoveries from 1.
	Number uint32 `json:"number"`
	// Host is the cluster in which the new store began.
	Host ClusterName `json:"host"`
}

// Follows reports whether r takes the place of o. Two have one number only if two people ran the command at once.
func (r Recovery) Follows(o Recovery) bool {
	return cmp.Or(cmp.Compare(r.Number, o.Number), cmp.Compare(r.Host, o.Host)) > 0
}

// Or returns the later of two.
func (r Recovery) Or(o Recovery) Recovery {
	if o.Follows(r) {
		return o
	}
	return r
}

// Recovered is a Recovery with the clusters that a person has declared to be off.
type Recovered struct {
	Recovery
	// Lost are those clusters. A charter drops each when it is back.
	Lost []ClusterName `json:"lost"`
}
