//go:build e2ekind

package kind_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

const fencedService = rules.Namespace + "/" + string(rules.Fenced)

// promote moves the fence away from the lost founder. Neither the old manifest nor a prune moves it back.
func (s *lifeStory) promote(t *testing.T) {
	story.Contains(t, ctl(t, backup, "promote "+fencedService+" --pause --to", backup), "no cluster serves")
	c := ruled(t)
	c.awaitFrom(backup, rules.Namespace, rules.App, "a refusal", func(line string) bool { return strings.HasPrefix(line, "error: ") }, ruledURL(rules.Fenced))
	s.ruled.Successor, s.ruled.Asked = backup, time.Now()
	story.Contains(t, ctl(t, backup, "promote "+fencedService+" --to", backup), "is open in "+backup)

	c.apply(backup, s.ruled.FencePolicy())
	c.kubectl(backup, "wait", "routingpolicy", string(rules.Fenced), `--for=jsonpath={.status.conditions[?(@.type=="Accepted")].reason}=StalePromotion`, "--timeout=1m")
	c.kubectl(backup, "delete", "routingpolicy", string(rules.Fenced))
	story.Contains(t, ctl(t, backup, "policy list"), rules.Namespace+"/Fence."+string(rules.Fenced))
}

// unfence also shows that the story's callers would have seen a second writer. It ends all calls.
func (s *lifeStory) unfence(t *testing.T) {
	story.Contains(t, ctl(t, backup, "unfence", fencedService), "is lifted")
	noError(t, s.ruled.callers[rules.Caller{Cluster: consumer, Service: rules.Fenced}].AwaitServedBy(within(t, time.Minute), consumer, 3))
	for cluster, l := range s.calls {
		noError(t, l.Stop(t.Context()))
		s.ruled.stopIn(t, cluster)
	}
	story.Contains(t, fmt.Sprint(s.ruled.Judge(s.ruled.history, s.ruled.began)), "two writers")
}
