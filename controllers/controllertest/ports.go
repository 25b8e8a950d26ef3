package controllertest

import (
	"net"
	"net/url"

	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/causeway-mesh/causeway/internal/testport"
)

// reservePorts gives etcd and the API server reserved ports. envtest would find free ones by listening
// and closing, and the kernel may assign those to another test before the servers have started.
func (s *APIServer) reservePorts() (err error) {
	var addresses [3]string
	s.ports = &[3]func(){}
	for i := range addresses {
		if addresses[i], s.ports[i], err = testport.Hold(); err != nil {
			s.releasePorts()
			return err
		}
	}
	plane := &s.env.ControlPlane
	plane.Etcd = &envtest.Etcd{URL: &url.URL{Scheme: "http", Host: addresses[0]}}
	plane.Etcd.Configure().Set("listen-peer-urls", "http://"+addresses[1])
	server := plane.GetAPIServer()
	server.Address, server.Port, err = net.SplitHostPort(addresses[2])
	return err
}

func (s *APIServer) releasePorts() {
	for _, release := range s.ports {
		if release != nil {
			release()
		}
	}
}
