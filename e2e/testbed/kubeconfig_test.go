package testbed

import (
	"path/filepath"
	"sync"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

func TestReplicasThatStartTogetherFindAWholeKubeconfig(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kubeconfig")
	var replicas sync.WaitGroup
	for range 8 {
		replicas.Go(func() {
			for range 50 {
				if err := writeKubeconfig(&clientcmdapi.Config{CurrentContext: "a"}, path); err != nil {
					t.Error(err)
					return
				}
				if got, err := clientcmd.LoadFromFile(path); err != nil || got.CurrentContext != "a" {
					t.Errorf("read %v, %v", got, err)
					return
				}
			}
		})
	}
	replicas.Wait()
}
