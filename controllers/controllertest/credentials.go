package controllertest

import (
	"crypto/rand"
	"errors"
	"os"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// writeTokenFile returns a new token of the administrator, and a temporary file for the API server's --token-auth-file.
// A token is cheaper than a client certificate, whose signature the server verifies for every request.
func writeTokenFile() (token, path string, err error) {
	file, err := os.CreateTemp("", "apiserver-tokens-")
	if err != nil {
		return "", "", err
	}
	token = rand.Text()
	_, err = file.WriteString(token + ",admin,,system:masters\n")
	return token, file.Name(), errors.Join(err, file.Close())
}

// Kubeconfig has one context of the given name, for the administrator. Its cluster and its user have that name too.
func (s *APIServer) Kubeconfig(name string) clientcmdapi.Config {
	return clientcmdapi.Config{
		Clusters:  map[string]*clientcmdapi.Cluster{name: {Server: s.Config.Host, CertificateAuthorityData: s.Config.CAData}},
		AuthInfos: map[string]*clientcmdapi.AuthInfo{name: {Token: s.Config.BearerToken}},
		Contexts:  map[string]*clientcmdapi.Context{name: {Cluster: name, AuthInfo: name}}, CurrentContext: name,
	}
}

// WriteKubeconfig writes a file with which another program is the administrator.
func (s *APIServer) WriteKubeconfig(path string) error {
	return clientcmd.WriteToFile(s.Kubeconfig("test"), path)
}
