// Package backup saves what only a federation's founder has, and puts it into another cluster. It is behind
// `causewayctl backup` and `causewayctl init --restore`.
//
// It owns the content of a backup and its file. It leaves the encryption to age, the checks and the order of
// an installation to cmd/internal/install, and the acceptance of the empty policy store to
// controllers/member/builtinstore.
//
// Any goroutine may call it.
//
// Invariants:
//  1. A file is complete and has been read back before it gets its name. No plain text reaches the disk.
//  2. Nothing of a file is used before all of it has been authenticated.
//  3. A backup has no snapshot of the policy store: every operator writes its own keys back.
//  4. Put can be interrupted and repeated, and comes before the operator's first start. An operator
//     withdraws the policies that have no object.
//  5. Put brings back only policies that were published, and every active cluster among them paused.
package backup
