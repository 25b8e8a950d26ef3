// Package httprule holds the rules by which a gateway routes the requests of one imported port: Gateway API's
// HTTPRoutes and GRPCRoutes in compiled form. It validates rules, finds the one that a request matches, and
// computes the targets of rewrites and redirects, so that the gateway and explain give the same answer.
//
// It leaves compiling and ordering rules to the operator's route controller, and changing messages and calling
// backends to the gateway. It does no I/O; randomness is passed in.
//
// Rules are never changed once published, and any goroutine may use them and a Matcher.
//
// Invariants:
//  1. The first rule that matches decides. No request falls through an invalid rule or backend to another.
//  2. A valid rule changes neither a message's framing, nor its hop-by-hop fields, nor the caller header, and
//     puts no control character into it.
//  3. Paths are matched in the normal form of RFC 3986, section 6.2.2: escapes of unreserved characters are
//     decoded, and "." and ".." segments are resolved. %2F is no separator, and // is not merged. A target in
//     absolute form matches by its path. A target without a path, such as *, matches only the prefix /.
//  4. Replacing a prefix never yields a path outside the replacement.
package httprule
