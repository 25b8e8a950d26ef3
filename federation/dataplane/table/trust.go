package table

// TrustReport is how far a gateway has followed rotations. The zero value is a gateway that does not say.
type TrustReport struct {
	// Key is the identity.KeyID of the certificate that the gateway presents.
	Key string
	// Bundles is the identity.Digest of the bundles in its table.
	Bundles string
	// RetiringTunnels counts its tunnels that would be closed if the retiring keys were retired now.
	RetiringTunnels uint32
}
