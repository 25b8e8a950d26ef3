package mesh_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// restricted asks the kernel what Causeway's processes may do, and the API server what the
// operator's credentials may.
func (s *scene) restricted(t *testing.T) {
	for _, p := range s.Processes() {
		got, err := p.Privileges()
		if want := (testbed.Privileges{NoNewPrivs: true}); err != nil || got != want {
			t.Errorf("%s has %+v, want %+v; error %v", p.Name, got, want, err)
		}
	}
	cluster := s.world.Clusters["eu-west"]
	operator := "--as=" + testbed.ServiceAccount(mesh.Namespace, "causeway-operator").User
	gateway := "--as=" + testbed.ServiceAccount(mesh.Namespace, "causeway-gateway").User
	for question, want := range map[string]bool{
		operator + " list serviceexports --all-namespaces":   true,
		operator + " get secrets --namespace=kube-system":    false,
		operator + " create pods --namespace=shop":           false,
		gateway + " get secrets --namespace=causeway-system": false,
	} {
		answer, err := cluster.Kubectl(t.Context(), nil, append([]string{"auth", "can-i"}, strings.Fields(question)...)...)
		if got := err == nil && strings.TrimSpace(answer) == "yes"; got != want {
			t.Errorf("can-i %s: %q, error %v; want %t", question, answer, err, want)
		}
	}
}

// neverForbidden looks for a right that the operator's role lacks.
func (s *scene) neverForbidden(t *testing.T) {
	refusal := regexp.MustCompile(`.*is forbidden: User .*`)
	for _, pods := range s.Operators {
		for _, pod := range pods {
			log, err := os.ReadFile(pod.Process.Log)
			if err != nil {
				t.Fatal(err)
			}
			if line := refusal.Find(log); line != nil {
				t.Errorf("%s: %s", pod.Process.Name, line)
			}
		}
	}
}

func (s *scene) standsBy(t *testing.T) {
	eventually(t, 20*time.Second, func() string {
		var said []string
		for _, pod := range s.Operators["eu-west"] {
			var status explain.Status
			text := s.kubectl(t, "eu-west", "get", "--raw", "/api/v1/namespaces/causeway-system/pods/http:"+pod.Spec.Name+":8080/proxy/v1/status")
			if err := json.Unmarshal([]byte(text), &status); err != nil {
				t.Fatal(err)
			}
			if !status.Leading && strings.HasPrefix(status.Store.Message, "standing by") {
				return ""
			}
			said = append(said, status.Store.Message)
		}
		return fmt.Sprintf("the operators say of the policy store: %q", said)
	})
}

// user runs causewayctl in eu-west, and returns all that it prints.
type user func(t *testing.T, command string) string

// userWith returns a user who has only the rights of a RoleBinding. ref is its roleRef, without the API group.
func (s *scene) userWith(t *testing.T, name, namespace, ref string) user {
	t.Helper()
	const binding = "---\n{apiVersion: %s/v1, kind: RoleBinding, metadata: {name: %s, namespace: %s}, subjects: [{apiGroup: %[1]s, kind: User, name: %[2]s}], roleRef: {apiGroup: %[1]s, %[4]s}}"
	c := s.world.Clusters["eu-west"]
	noError(t, c.Apply(t.Context(), fmt.Sprintf(binding, "rbac.authorization.k8s.io", name, namespace, ref)))
	return func(t *testing.T, command string) string {
		t.Helper()
		out, err := s.CtlAs(t.Context(), c, testbed.Identity{User: name}, strings.Fields(command)...)
		return out + story.Trouble(err)
	}
}

// owner is the administrator of the service's namespace.
func (w *webService) owner(t *testing.T) user {
	t.Helper()
	return w.userWith(t, "owner", w.namespace, "kind: ClusterRole, name: admin")
}

// servesOnCall gives a user the role that the manual has for an engineer on call.
func (s *scene) servesOnCall(t *testing.T) {
	blocks, err := guide.Read("../../docs/reference/guards.md")
	noError(t, err)
	role := blocks[slices.IndexFunc(blocks, func(b guide.Block) bool { return b.Section == "Who needs which rights" })].Text
	noError(t, s.world.Clusters["eu-west"].Apply(t.Context(), strings.ReplaceAll(role, "pods/portforward", "pods/proxy"))) // no kubelet forwards ports here
	engineer := s.userWith(t, "on-call", mesh.Namespace, "kind: Role, name: causeway-on-call")
	for command, text := range map[string]string{
		"status": "MEMBER", "explain --verbose shop/checkout": "VERDICT", "latency": "us-east", "simulate --lose region=us-east": "WOULD GO TO",
	} {
		story.AwaitText(t, text, func() string { return engineer(t, command) })
	}
	story.Contains(t, engineer(t, "drain region us-west"), "You lack the right to")
}
