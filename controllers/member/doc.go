// Package member groups the controllers that make a cluster a member of a federation: the MeshFederation, invitations and
// their tokens, the authors, removals, the rotation of keys, and the built-in policy store.
//
// Its packages may import traffic, service and runtime.
package member
