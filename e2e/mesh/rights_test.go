package mesh_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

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
