package lasttable

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// bootSuffix ends the name of the file that says in which boot of the node the table was saved.
const bootSuffix = "-boot"

// currentBoot identifies this boot of the node, as far as the system tells. It includes the pod's network namespace, because
// a node that is itself a container restarts without its kernel.
func currentBoot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // other systems have none
	return strings.TrimSpace(string(id)) + " " + networkNamespace()
}

// rebooted reports whether the table was saved in an earlier boot. Stored tables may name none.
func (k *Keeper) rebooted() bool {
	saved, err := os.ReadFile(k.path + bootSuffix)
	return !errors.Is(err, fs.ErrNotExist) && string(saved) != k.boot
}

// recordBoot follows the table's own write, so that a crash between the two never makes an old table look current.
func (k *Keeper) recordBoot() error {
	if saved, err := os.ReadFile(k.path + bootSuffix); err == nil && string(saved) == k.boot {
		return nil
	}
	return replace(k.path+bootSuffix, []byte(k.boot))
}

// forgetPods removes this cluster's pod addresses, which a reboot hands out anew. The addresses of operators and of other
// clusters' gateways stay, because those prove their identity.
func forgetPods(t *table.Table) {
	for port, served := range t.Served {
		served.Endpoints, served.Drained, served.Terminating, served.Pods, served.Zones = nil, nil, nil, nil, nil
		t.Served[port] = served
	}
	for service := range t.ServiceHealth {
		t.ServiceHealth[service] = table.ServiceHealth{Reason: "NoReadyEndpoints"}
	}
}
