// Package failoverbench measures how long the fault of another region lasts for clients:
// real gateways in three regions on the link emulator, and haproxy in the same seats, hit
// by the same fault at the same moment.
//
// It owns the rig, the faults, what counts as recovered, and the plot. It leaves to others
// how requests are made (e2e/load) and what operators add: here the route table stands
// still, so that what is measured is what a gateway sees and does by itself. The whole
// system is e2e/faults' to strike.
//
// The brownout benchmark measures regions that go on answering, but badly. Health checks and
// EndpointSlices take part in that, so its clusters are whole ones, with operators (e2e/mesh).
//
// The rig belongs to one test; Recovery, Summary and Plot are pure.
//
// Invariants:
//  1. Ours and haproxy's clients run open-loop, at the same rate, through the same links.
//  2. Every run begins with all of them served by the first region, and ends so.
package failoverbench
