// Package pods groups what a gateway does with the pods of its own cluster: it picks one, dials it, checks its health,
// tests it before a move, and judges what a TCP connection got from it.
//
// Its packages may import admission, socket, rendezvous and process. They know nothing of other clusters' gateways.
package pods
