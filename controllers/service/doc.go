// Package service groups the controllers that offer a Service to other clusters and make it reachable there: exports,
// imports, bound Services, HTTPRoutes and AccessPolicies.
//
// Its packages may import runtime.
package service
