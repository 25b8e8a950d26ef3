package routefeed

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Encode writes a table as the feed would send it, for who keeps one.
func Encode(t table.Table) ([]byte, error) { return proto.Marshal(tableToPB(t)) }

// Decode reads what Encode has written, by this version or another one: fields that are
// not known are skipped.
func Decode(b []byte) (table.Table, error) {
	var t pb.Table
	if err := proto.Unmarshal(b, &t); err != nil {
		return table.Table{}, fmt.Errorf("reading a table: %w", err)
	}
	return tableFromPB(&t)
}
