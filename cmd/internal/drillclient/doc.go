// Package drillclient starts, follows and aborts runs of FailoverDrills, for causewayctl and other
// front ends.
//
// It owns how a run is requested through the drill's annotations, and how that run is recognized
// in the status. It leaves running it to controllers/traffic/drill, and reports to cmd/internal/drillreport.
//
// A Client may be used from any goroutine.
//
// Invariants:
//  1. One request causes one run.
//  2. Follow reports on the requested run, never on an earlier one.
package drillclient
