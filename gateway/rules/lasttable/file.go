package lasttable

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// format begins the file; a later format has another number.
const format = "causeway-table/1\n"

const (
	// maxSize bounds the file: as much as one message of the feed.
	maxSize = 64 << 20
	// MaxAge is how old a table may be to be used: as long as a certificate lives by
	// default. Who was no member any more a day ago stays out.
	MaxAge = 24 * time.Hour
)

// The reasons why there is no table to use.
var (
	ErrFormat  = errors.New("not a table of this format")
	ErrDamaged = errors.New("the table is damaged")
	ErrForeign = errors.New("the table is another cluster's")
	ErrOld     = errors.New("the table is too old")
)

// Owner says whose table it must be.
type Owner struct {
	Federation  string
	Cluster     federation.ClusterName
	TrustDomain federation.TrustDomain
}

// save replaces the file at once: a crash leaves the old one or the new one.
func save(path string, own Owner, t table.Table, now time.Time) error {
	t.Bundles = maps.Clone(t.Bundles)
	delete(t.Bundles, own.TrustDomain)
	body, err := routefeed.Encode(t)
	if err != nil {
		return err
	}
	if len(body) > maxSize {
		return fmt.Errorf("a table of %d bytes is not saved: the limit is %d", len(body), maxSize)
	}
	b := binary.BigEndian.AppendUint64([]byte(format), uint64(now.Unix())) //nolint:gosec // after 1970
	b = append(b, body...)
	sum := sha256.Sum256(b)
	return replace(path, append(b, sum[:]...))
}

func replace(path string, b []byte) (err error) {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*") // mode 0600
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(f.Name())
		}
	}()
	_, err = f.Write(b)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// load reads the file. An error that wraps fs.ErrNotExist says that there is none.
func load(path string, own Owner, now time.Time) (t table.Table, saved time.Time, err error) {
	b, err := read(path)
	if err != nil {
		return t, saved, err
	}
	return parse(b, own, now)
}

func parse(b []byte, own Owner, now time.Time) (t table.Table, saved time.Time, err error) {
	rest, ok := bytes.CutPrefix(b, []byte(format))
	if !ok {
		return t, saved, ErrFormat
	}
	if len(rest) < 8+sha256.Size {
		return t, saved, ErrDamaged
	}
	end := len(b) - sha256.Size
	if sum := sha256.Sum256(b[:end]); !bytes.Equal(sum[:], b[end:]) {
		return t, saved, ErrDamaged
	}
	saved = time.Unix(int64(binary.BigEndian.Uint64(rest)), 0) //nolint:gosec // our own
	if age := now.Sub(saved); age > MaxAge || age < -time.Hour {
		return t, saved, fmt.Errorf("%w: it was saved at %s", ErrOld, saved.UTC().Format(time.RFC3339))
	}
	t, err = routefeed.Decode(rest[8 : len(rest)-sha256.Size])
	if err != nil {
		return t, saved, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if t.Federation != own.Federation || t.Self != own.Cluster {
		return t, saved, fmt.Errorf("%w: %s of federation %q", ErrForeign, t.Self, t.Federation)
	}
	delete(t.Bundles, own.TrustDomain)
	return t, saved, nil
}

func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, maxSize+1024))
	if err == nil && len(b) == maxSize+1024 {
		err = ErrDamaged
	}
	return b, err
}
