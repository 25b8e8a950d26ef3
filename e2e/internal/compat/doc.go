// Package compat checks this tree against hack/releases: programs that follow the manual of
// the latest release keep working, and the data of every release opens whole.
//
// It holds only tests, behind the build tag "compat"; `make compat` prepares and runs them.
// hack/compat.sh unpacks and builds the releases, and the tests with the build tag "record" make a release
// write its data. Wire formats are left to the fixtures beside each protocol.
//
// Invariants:
//  1. An addition passes; whatever is removed, changed or narrowed fails, unless deliberateBreaks names its upgrade step.
//  2. A check that finds nothing to compare in a release fails.
//  3. What lies in testdata was written by the release that it is named after, and is never edited.
//  4. What lies in testdata/interfaces is derived from the latest release. Every run that is not short derives it again, and compares.
package compat
