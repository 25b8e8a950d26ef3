// Package trust groups what decides who belongs to a federation: identities, certificate authorities, join tokens, the
// join protocol, and the rotation of keys.
//
// Its packages may import federation, explain, and the groups below that. They write to neither the policy store nor an API server.
package trust
