// Package membership decides whether this cluster founds a federation or joins one, and carries that out.
//
// The pure function decide maps facts to a State. It runs in every reconcile, and the first match wins:
//
//	admitted, or spec.join without spec.members? ---- yes --> Newcomer
//	  |
//	neither spec.members nor a founder's spec? ------ yes --> MemberByTrust
//	  |
//	evidence that another cluster has founded it? --- yes --> SecondFounder
//	  |
//	evidence that this cluster has founded it? ------ yes --> Founder
//	  |
//	running already, without an admission? ---------- yes --> MemberByTrust
//	  |
//	  +-- without spec.members: spec.reference? ----- yes --> SecondFounder
//	  |                                         ----- no ---> Founder
//	  |
//	  +-- with spec.members: no spec.reference,
//	      and both told and able to found? ---------- yes --> Founder
//	                                       ---------- no ---> Newcomer
//
// testdata/states.txt lists the result for every input.
//
// The Driver reads the facts and acts on the state. It owns the founder's record, the Secret with a newcomer's
// admission, status.reference, and the conditions Joined and SafeToRebuild. It leaves the protocol to
// federation/trust/join, and the inviter's side to controllers/member/invite.
//
// A Driver serves one MeshFederation, from one goroutine.
//
// Invariants:
//  1. A manifest with spec.members or spec.reference never makes a founder by itself.
//  2. A wrong spec.reference never stops a founder that another cluster has joined.
//  3. Only Driver.Reconcile writes to the API server or dials another cluster.
//  4. A join that is interrupted at any write can be repeated.
package membership
