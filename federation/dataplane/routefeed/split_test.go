package routefeed

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestASplitTravelsWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s table.Split
		for _, us := range rapid.SliceOf(rapid.IntRange(0, 100e6)).Draw(t, "times") {
			d := time.Duration(us) * time.Microsecond
			s.Gateways.Observe(d / 100)
			s.Link.Observe(d / 10)
			s.Pod.Observe(d)
			s.OwnTime, s.PeerTime = s.OwnTime+d, s.PeerTime+2*d
			s.Calls[us%len(s.Calls)]++
			s.Tries[us/7%len(s.Tries)]++
		}
		s.Unanswered, s.Untold = s.Pod.Total()/3, s.Pod.Total()/2
		if got := splitFromPB(splitToPB(&s)); got != s {
			t.Fatalf("got %+v", got)
		}
	})
}

func TestASplitOfALaterReleaseIsCutToSize(t *testing.T) {
	got := splitFromPB(&pb.Split{Pod: &pb.Times{Offset: 63, Counts: []uint32{1, 9}}, Link: &pb.Times{Offset: 1 << 31, Counts: []uint32{1}}, Unanswered: 5, Untold: 5, Calls: make([]uint32, 100)})
	if got.Pod.Total() != 1 || got.Link.Total() != 0 || got.Unanswered != 1 || got.Untold != 0 {
		t.Errorf("got %+v", got)
	}
}
