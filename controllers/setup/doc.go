// Package setup groups what installs, upgrades and removes Causeway in a cluster, and what watches over the installation:
// CRDs, the checks before a start and before an upgrade, DNS, deleted objects, and the metrics for alerts.
//
// Its packages may import all other groups of controllers.
package setup
