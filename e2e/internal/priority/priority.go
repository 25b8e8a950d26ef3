// Package priority lets the processes of a test give way to what it measures.
package priority

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

const nice = 10

// LowerCommands lowers the priority of the users' commands that start from now on, which really run on other machines.
func LowerCommands(world *testbed.World) {
	world.OnCommand = func(pid int) { _ = syscall.Setpriority(syscall.PRIO_PGRP, pid, nice) } // it may have ended, or be lower already
}

// LowerControlPlanes lowers the priority of Kubernetes' own processes, which in a real cluster have cores of their own.
func LowerControlPlanes(world *testbed.World) (err error) {
	for _, c := range world.Clusters {
		for _, p := range []*testbed.Process{c.Etcd, c.APIServer, c.ControllerManager, c.CertManager} {
			if refused := syscall.Setpriority(syscall.PRIO_PGRP, p.PID(), nice); refused != nil { // its group stands for all of its threads
				err = errors.Join(err, fmt.Errorf("%s keeps its priority: %w", p.Name, refused))
			}
		}
	}
	return err
}
