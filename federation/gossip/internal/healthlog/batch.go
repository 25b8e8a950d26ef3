package healthlog

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
)

// Batch is what one signature covers: one change of an owner's records, or a snapshot of them.
type Batch struct {
	// Version counts the owner's changes: batches follow each other without a gap.
	Version federation.Version
	// Stamp is the owner's own monotonic time, in milliseconds. Two stamps of one
	// epoch tell how much time lay between them, and nothing else.
	Stamp time.Duration
	// Anchor is the end of the hash chain whose tokens renew this batch and all before it.
	Anchor Token
	// Snapshot says that Items are all records after the change Version. Otherwise they are
	// that change.
	Snapshot bool
	// Items is set by the writer. A decoded batch leaves its items packed: an item in memory is
	// up to 24 times as large as on the wire.
	Items  []Item
	packed packedItems
}

// packedItems are items in their wire form, all of which have been validated.
type packedItems struct {
	Names []string
	Data  []byte
	N     int
}

// all yields the items in order.
func (b Batch) all() iter.Seq[Item] {
	return func(yield func(Item) bool) {
		for _, i := range b.Items {
			if !yield(i) {
				return
			}
		}
		c := cursor{codec.Reader{Data: b.packed.Data}}
		var space, service int64
		for range b.packed.N {
			i := c.item(b.packed.Names, &space, &service)
			i.Port = portFromWire(i.Port)
			if !yield(i) {
				return
			}
		}
	}
}

// Len is the number of items.
func (b Batch) Len() int { return len(b.Items) + b.packed.N }

// Item is the health of one service port, or its withdrawal.
type Item struct {
	Port      federation.ServicePort
	Health    federation.Health
	Withdrawn bool
}

// The payload; uv is an unsigned varint, sv a zigzag one:
//
//	payload = flags u8, epoch uv, sequence uv, stamp uv, end 16 bytes,
//	          names uv, name…, items to the end
//	name    = length u8 + bytes: namespaces, services and zones in order of first use
//	item    = head u8, namespace sv, service sv, port uv, [ready uv, [total uv],
//	          [capacity uv], [load uv], [errors uv], [zones uv, (zone uv, ready uv, total uv)…]]
//
// Namespace and service are written as the distance from the previous item's. A withdrawn
// item ends after its port. Flags and head bits that a reader does not know make it reject
// the batch, since it cannot know what it would skip. Extensions need a new frame type.
// The service of a UDP port has udpSuffix after its name, and a health check's result is the zone checkZone.
const (
	flagSnapshot = 1

	headWithdrawn = 1 << iota >> 1
	headAllReady
	headCapacity
	headLoad
	headErrors
	headZones
	headKnown = headZones<<1 - 1
)

// nameTable numbers names in the order of their first use.
type nameTable struct {
	index map[string]int
	names []string
}

func (n *nameTable) number(s string) int {
	i, ok := n.index[s]
	if !ok {
		i = len(n.names)
		n.index[s], n.names = i, append(n.names, s)
	}
	return i
}

// Encode returns the payload to sign. Items must be in the order of SortItems.
func (b Batch) Encode() []byte {
	names := nameTable{index: map[string]int{}}
	var items []byte
	var space, service int
	for _, i := range b.Items {
		items = i.append(items, &names, &space, &service)
	}
	out := []byte{codec.Flag(b.Snapshot, flagSnapshot)}
	out = binary.AppendUvarint(out, b.Version.Epoch)
	out = binary.AppendUvarint(out, b.Version.Sequence)
	out = binary.AppendUvarint(out, uint64(b.Stamp.Milliseconds())) //nolint:gosec // never negative
	out = append(out, b.Anchor[:]...)
	out = binary.AppendUvarint(out, uint64(len(names.names)))
	for _, s := range names.names {
		out = codec.AppendString(out, s)
	}
	return append(out, items...)
}

func (i Item) append(b []byte, names *nameTable, space, service *int) []byte {
	h := i.Health
	h.Zones = zonesToWire(h)
	head := codec.Flag(i.Withdrawn, headWithdrawn) | codec.Flag(h.Ready == h.Total, headAllReady) | codec.Flag(h.Capacity > 0, headCapacity) |
		codec.Flag(h.Load.Known, headLoad) | codec.Flag(h.Errors.Known, headErrors) | codec.Flag(len(h.Zones) > 0, headZones)
	if i.Withdrawn {
		head = headWithdrawn
	}
	b = append(b, head)
	for _, part := range []struct {
		last *int
		name string
	}{{space, i.Port.Service.Namespace}, {service, portToWire(i.Port).Service.Name}} {
		n := names.number(part.name)
		b = binary.AppendVarint(b, int64(n-*part.last))
		*part.last = n
	}
	b = binary.AppendUvarint(b, uint64(i.Port.Port))
	if i.Withdrawn {
		return b
	}
	b = binary.AppendUvarint(b, uint64(h.Ready))
	if h.Ready != h.Total {
		b = binary.AppendUvarint(b, uint64(h.Total))
	}
	if h.Capacity > 0 {
		b = binary.AppendUvarint(b, uint64(h.Capacity))
	}
	for _, m := range []federation.Measure{h.Load, h.Errors} {
		if m.Known {
			b = binary.AppendUvarint(b, uint64(m.PerMille))
		}
	}
	if len(h.Zones) > 0 {
		b = binary.AppendUvarint(b, uint64(len(h.Zones)))
	}
	for _, z := range h.Zones {
		b = binary.AppendUvarint(b, uint64(names.number(string(z.Zone)))) //nolint:gosec // an index
		b = binary.AppendUvarint(b, uint64(z.Ready))
		b = binary.AppendUvarint(b, uint64(z.Total))
	}
	return b
}

// cursor reads the parts of a batch.
type cursor struct{ codec.Reader }

// minZoneBytes is the size of the shortest encoded zone.
const minZoneBytes = 3

// DecodeBatch reads a payload, which the batch goes on using. What it builds is bounded by
// the payload's length and by services, the most items that a cluster may have (as many
// again may be withdrawn).
func DecodeBatch(data []byte, services int) (Batch, error) {
	c := cursor{codec.Reader{Data: data}}
	flags := c.Byte()
	b := Batch{Snapshot: flags&flagSnapshot != 0}
	b.Version = federation.Version{Epoch: c.Uvarint(), Sequence: c.Uvarint()}
	b.Stamp = time.Duration(c.AtMost(uint64(math.MaxInt64/time.Millisecond))) * time.Millisecond //nolint:gosec // bounded
	copy(b.Anchor[:], c.Take(len(b.Anchor)))
	names := c.names()
	if c.Bad || flags&^flagSnapshot != 0 || b.Version.Epoch == 0 || b.Version.Epoch > federation.MaxEpoch || b.Version.Sequence == 0 {
		return b, fmt.Errorf("%w: batch header", codec.ErrMalformed)
	}
	b.packed = packedItems{Names: names, Data: c.Data}
	var space, service int64
	var last federation.ServicePort // before all that are valid
	for ; len(c.Data) > 0; b.packed.N++ {
		if b.packed.N >= 2*services {
			return b, fmt.Errorf("%w: %w, at most %d are allowed", codec.ErrMalformed, codec.ErrTooManyServices, services)
		}
		i := c.item(names, &space, &service)
		if c.Bad || last.Compare(i.Port) >= 0 {
			return b, fmt.Errorf("%w: item %d of a batch is invalid or out of order", codec.ErrMalformed, b.packed.N)
		}
		last = i.Port
	}
	return b, nil
}

func (c *cursor) names() []string {
	n := c.Uvarint()
	if 2*n > uint64(len(c.Data)) || n > uint64(len(c.Data)) { // each takes at least two bytes
		c.Bad = true
		return nil
	}
	out := make([]string, 0, n)
	for range n {
		s := c.Text()
		if s == "" { // no name is empty; allowing it would cost a string header for each byte
			c.Bad = true
			return nil
		}
		out = append(out, s)
	}
	return out
}

func (c *cursor) name(names []string, i int64) string {
	if i < 0 || i >= int64(len(names)) {
		c.Bad = true
		return ""
	}
	return names[i]
}

// item reads one item, with its port as portToWire gives it.
func (c *cursor) item(names []string, space, service *int64) Item {
	head := c.Byte()
	*space += c.Varint()
	*service += c.Varint()
	i := Item{Withdrawn: head&headWithdrawn != 0}
	i.Port.Service = federation.ServiceName{Namespace: c.name(names, *space), Name: c.name(names, *service)}
	i.Port.Port = uint16(c.AtMost(math.MaxUint16)) //nolint:gosec // bounded
	if i.Port.Port == 0 || head&^headKnown != 0 || i.Withdrawn && head != headWithdrawn {
		c.Bad = true
	}
	if i.Withdrawn || c.Bad {
		return i
	}
	i.Health = c.health(head, names)
	return i
}

func (c *cursor) health(head byte, names []string) federation.Health {
	h := federation.Health{Ready: c.Uvarint32()}
	h.Total = h.Ready
	if head&headAllReady == 0 {
		h.Total = c.Uvarint32()
		c.Bad = c.Bad || h.Total <= h.Ready
	}
	if head&headCapacity != 0 {
		h.Capacity = c.Uvarint32()
		c.Bad = c.Bad || h.Capacity == 0
	}
	if head&headLoad != 0 {
		h.Load = federation.Measure{Known: true, PerMille: uint16(c.AtMost(math.MaxUint16))} //nolint:gosec // bounded
	}
	if head&headErrors != 0 {
		h.Errors = federation.Measure{Known: true, PerMille: uint16(c.AtMost(math.MaxUint16))} //nolint:gosec // bounded
	}
	if head&headZones != 0 {
		n := c.AtMost(federation.MaxZones)
		if n == 0 || n*minZoneBytes > uint64(len(c.Data)) {
			c.Bad = true
			return h
		}
		h.Zones = make([]federation.ZoneCount, 0, n)
		for range n {
			z := federation.ZoneCount{Zone: federation.Zone(c.name(names, int64(c.AtMost(math.MaxInt32))))} //nolint:gosec // bounded
			z.Ready, z.Total = c.Uvarint32(), c.Uvarint32()
			h.Zones = append(h.Zones, z)
		}
		h.Zones, h.Failing = zonesFromWire(h.Zones)
	}
	return h
}

// SortItems puts items in their order on the wire.
func SortItems(items []Item) {
	slices.SortFunc(items, func(a, b Item) int { return portToWire(a.Port).Compare(portToWire(b.Port)) })
}

// DecodeHeader reads only Version and Snapshot of a payload, and validates nothing.
func DecodeHeader(payload []byte) Batch {
	r := codec.Reader{Data: payload}
	flags := r.Byte()
	return Batch{Snapshot: flags&flagSnapshot != 0, Version: federation.Version{Epoch: r.Uvarint(), Sequence: r.Uvarint()}}
}

// EncodeAged writes a signed batch as it is sent: after its age in milliseconds, an unsigned varint.
func EncodeAged(age time.Duration, signed []byte) []byte {
	return append(binary.AppendUvarint(nil, codec.Millis(age)), signed...)
}

// DecodeAged reads what EncodeAged wrote.
func DecodeAged(data []byte) (age time.Duration, signed []byte, err error) {
	r := codec.Reader{Data: data}
	if age = r.Age(); r.Bad {
		return 0, nil, fmt.Errorf("%w: age of a batch", codec.ErrMalformed)
	}
	return age, r.Data, nil
}
