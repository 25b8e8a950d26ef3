package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// certs makes the authorities of a try-out.
type certs struct {
	out        string
	namespace  string
	clusters   []string
	storeHosts []string
	// validity of what is made; 0: that of the authority, or pki.DefaultValidity for a new one.
	validity time.Duration
	// ends is when the first of the authorities in use does, issued the first of what was made.
	ends, issued time.Time
	// renamed are names that the store's server certificate has gained.
	renamed []string
}

func certsCommand(f *flags) *cobra.Command {
	c := &certs{}
	cmd := &cobra.Command{
		Use:   "certs --clusters NAME,NAME --store-host HOST",
		Short: "Create certificate authorities and Secrets for a trial installation",
		Long: `Create certificate authorities (CAs) and Secrets for a trial installation. In
production, use your own CAs. The command writes these files to --out:

  root.crt, root.key           the federation's root CA
  store-ca.crt, store-ca.key   the policy store's CA
  store/                       the store's server certificate: tls.crt, tls.key, ca.crt
  CLUSTER.yaml                 two Secrets to apply in that cluster: causeway-ca, an
                               intermediate CA that can sign only for that cluster, and
                               causeway-store, its client certificate for the store

Existing files are kept. Run the command again with another name in --clusters to add a
cluster, or in --store-host to add a name to the store's certificate. Do not copy
root.key or store-ca.key into any cluster. The CAs expire after 90 days, unless you set
--validity on the first run.`,
		Example: "  causewayctl certs --clusters us-east,eu-west --store-host policy-store.example.org",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			c.namespace = f.namespace
			if err := c.validate(); err != nil {
				return err
			}
			made, err := c.make()
			answer := struct {
				Wrote []string  `json:"wrote"`
				Ends  time.Time `json:"ends,omitzero"` // of what ends first
			}{append([]string{}, made...), c.first().UTC()}
			return errors.Join(err, f.print(answer, func(w io.Writer) {
				for _, name := range made {
					say(w, "wrote %s", name)
				}
				if err == nil && len(made) == 0 {
					say(w, "nothing to do: every file exists in %s", c.out)
				}
				if err == nil {
					say(w, "%s", c.until())
				}
			}))
		},
	}
	p := cmd.Flags()
	p.StringVar(&c.out, "out", "certs", "directory to write to")
	p.StringSliceVar(&c.clusters, "clusters", nil, "names of the clusters (required)")
	p.StringSliceVar(&c.storeHosts, "store-host", nil, "host names and IP addresses of the policy store, for its server certificate; required on the first run, and added to the certificate on later runs")
	p.DurationVar(&c.validity, "validity", 0, validityUsage)
	return cmd
}

func (c *certs) validate() error {
	var errs []error
	if len(c.clusters) == 0 {
		errs = append(errs, errors.New("--clusters is empty: name the clusters, for example --clusters us-east,eu-west"))
	}
	for _, name := range c.clusters {
		if err := admin.ValidateName(federation.ClusterName(name)); err != nil {
			errs = append(errs, fmt.Errorf("--clusters: %w", err))
		}
	}
	errs = append(errs, c.checkValidity())
	if _, err := os.Stat(filepath.Join(c.out, "store", "tls.crt")); errors.Is(err, fs.ErrNotExist) && len(c.storeHosts) == 0 {
		errs = append(errs, errors.New("--store-host is empty: give the name or address at which the clusters will reach the policy store"))
	}
	return errors.Join(errs...)
}

// make returns the files that it wrote.
func (c *certs) make() ([]string, error) {
	var made []string
	root, err := c.authority("root", "causeway federation root", &made)
	if err != nil {
		return made, err
	}
	store, err := c.authority("store-ca", "causeway policy store CA", &made)
	if err != nil {
		return made, err
	}
	if err := c.store(store, &made); err != nil {
		return made, err
	}
	for _, name := range c.clusters {
		if err := c.cluster(name, root, store, &made); err != nil {
			return made, err
		}
	}
	return made, nil
}

// authority reads NAME.crt and NAME.key, or makes them.
func (c *certs) authority(name, commonName string, made *[]string) (*pki.Authority, error) {
	a, err := c.findAuthority(name, commonName, made)
	if err != nil {
		return nil, err
	}
	if !a.Ends().After(time.Now()) {
		return nil, fmt.Errorf("%s expired on %s: create new CAs in another directory", filepath.Join(c.out, name+".crt"), a.Ends().UTC().Format(time.DateOnly))
	}
	c.ends = sooner(c.ends, a.Ends())
	return a, nil
}

func (c *certs) findAuthority(name, commonName string, made *[]string) (*pki.Authority, error) {
	certPEM, certErr := os.ReadFile(filepath.Join(c.out, name+".crt"))
	keyPEM, keyErr := os.ReadFile(filepath.Join(c.out, name+".key"))
	if errors.Is(certErr, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist) {
		a, err := pki.NewAuthorityFor(commonName, cmp.Or(c.validity, pki.DefaultValidity))
		if err != nil {
			return nil, err
		}
		return a, c.write(made, map[string][]byte{name + ".crt": a.CertPEM, name + ".key": a.KeyPEM})
	}
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, fmt.Errorf("one of %s.crt and %s.key is missing: put it back, or choose another --out: %w", name, name, err)
	}
	a, err := pki.Load(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(c.out, name), err)
	}
	a.Validity = cmp.Or(c.validity, time.Until(a.Ends()))
	return a, nil
}

func (c *certs) cluster(name string, root, store *pki.Authority, made *[]string) error {
	file := name + ".yaml"
	if exists(filepath.Join(c.out, file)) {
		return nil
	}
	intermediate, err := root.Intermediate(name+" intermediate", identity.BoundUnit(federation.ClusterName(name)))
	if err != nil {
		return err
	}
	c.issued = sooner(c.issued, intermediate.Ends())
	client, err := c.issue(store, pki.Subject{CommonName: name})
	if err != nil {
		return err
	}
	ca, err := c.secret("causeway-ca", map[string][]byte{
		"tls.crt": append(bytes.Clone(intermediate.CertPEM), root.CertPEM...), "tls.key": intermediate.KeyPEM,
	})
	if err != nil {
		return err
	}
	access, err := c.secret("causeway-store", map[string][]byte{"ca.crt": store.CertPEM, "tls.crt": client.CertPEM, "tls.key": client.KeyPEM})
	if err != nil {
		return err
	}
	return c.write(made, map[string][]byte{file: bytes.Join([][]byte{ca, access}, []byte("---\n"))})
}

func (c *certs) secret(name string, data map[string][]byte) ([]byte, error) {
	text := map[string]string{}
	for key, value := range data {
		text[key] = strings.TrimSpace(string(value)) + "\n"
	}
	return yaml.Marshal(&corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: c.namespace, Labels: map[string]string{"app.kubernetes.io/part-of": "causeway"}},
		StringData: text,
	})
}

// write keeps keys from other users' eyes.
func (c *certs) write(made *[]string, files map[string][]byte) error {
	for name, data := range files {
		file := filepath.Join(c.out, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		mode := os.FileMode(0o644)
		if ext := filepath.Ext(name); ext == ".key" || ext == ".yaml" {
			mode = 0o600
		}
		if err := os.WriteFile(file, data, mode); err != nil {
			return err
		}
		*made = append(*made, file)
	}
	return nil
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}
