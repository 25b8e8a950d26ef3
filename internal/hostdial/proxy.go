package hostdial

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"
)

// ErrProxy is wrapped by every failure to get a connection through a proxy.
var ErrProxy = errors.New("proxy")

const (
	// maxProxyAnswer bounds the head of a proxy's answer, and maxCredential a user name or password, in bytes.
	maxProxyAnswer, maxCredential = 16 << 10, 1 << 10
	// proxyTimeout bounds the wait for that answer.
	proxyTimeout = 30 * time.Second
)

// Proxy is an HTTP proxy that connects to other clusters by CONNECT. A nil Proxy takes no address.
type Proxy struct {
	address     string
	credentials string // a directory; empty is none
	choose      func(*url.URL) (*url.URL, error)
}

// ProxyFromEnv reads CAUSEWAY_PROXY, an http URL with a port; CAUSEWAY_NO_PROXY, a list like NO_PROXY; and
// CAUSEWAY_PROXY_CREDENTIALS, a directory with the files username and password. It returns nil without the first.
func ProxyFromEnv(getenv func(string) string) (*Proxy, error) {
	text := strings.TrimSpace(getenv("CAUSEWAY_PROXY"))
	if text == "" {
		return nil, nil
	}
	u, err := url.Parse(text) // no error repeats the text, which may hold a password
	if strings.Contains(text, "@") {
		return nil, errors.New("CAUSEWAY_PROXY has credentials in it: put them into the files username and password of the directory CAUSEWAY_PROXY_CREDENTIALS")
	}
	if err != nil || u.Scheme != "http" || u.Hostname() == "" || !validPort(u.Port()) || strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		return nil, errors.New("CAUSEWAY_PROXY: want http://host:port, an IPv6 address in brackets")
	}
	rules := httpproxy.Config{HTTPSProxy: text, NoProxy: getenv("CAUSEWAY_NO_PROXY")}
	return &Proxy{address: u.Host, credentials: getenv("CAUSEWAY_PROXY_CREDENTIALS"), choose: rules.ProxyFunc()}, nil
}

func validPort(digits string) bool {
	n, err := strconv.ParseUint(digits, 10, 16)
	return err == nil && n > 0
}

// Takes says whether connections to "host:port" go through the proxy. Loopback and the names of the cluster's own
// Services never do.
func (p *Proxy) Takes(address string) bool {
	if p == nil {
		return false
	}
	if host, _, named := split(address); named {
		labels := strings.Split(strings.ToLower(strings.TrimSuffix(host, ".")), ".")
		if len(labels) == 1 || slices.Contains(labels[2:], "svc") || labels[len(labels)-1] == "invalid" { // service.namespace.svc
			return false
		}
	}
	chosen, err := p.choose(&url.URL{Scheme: "https", Host: address})
	return err == nil && chosen != nil
}

// Through has a proxy connect to "host:port", and resolve the host. connect reaches the proxy.
func (d *Dialer) Through(ctx context.Context, p *Proxy, address string, connect Connect) (net.Conn, error) {
	conn, err := d.Race(ctx, p.address, connect)
	if err == nil {
		if err = p.ask(ctx, conn, address); err == nil {
			return conn, nil
		}
		_ = conn.Close()
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%w %s: %w", ErrProxy, p.address, ctx.Err())
	}
	return nil, fmt.Errorf("%w %s: %s", ErrProxy, p.address, err.Error()) // not wrapped: a refusal here is not that of address
}

// ask sends CONNECT, and reads the answer.
func (p *Proxy) ask(ctx context.Context, conn net.Conn, address string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{"User-Agent": {"causeway"}}}
	login, err := p.login()
	if err != nil {
		return err
	}
	if login != "" {
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
	}
	ctx, cancel := context.WithTimeout(ctx, proxyTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if err := request.Write(conn); err != nil {
		return err
	}
	// The client speaks first in TLS, so nothing follows the answer that the buffer could take.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxProxyAnswer)), request) //nolint:bodyclose // its body is the connection
	switch {
	case !stop():
		return fmt.Errorf("no answer to CONNECT within %s", proxyTimeout)
	case err != nil:
		return fmt.Errorf("reading the answer to CONNECT: %w", err)
	}
	return refusal(answer.StatusCode, address, login != "")
}

// refusal says what a status means; nil is success.
func refusal(status int, address string, loggedIn bool) error {
	answered := fmt.Sprintf("it answers %d %s", status, http.StatusText(status))
	switch {
	case status/100 == 2:
		return nil
	case status == http.StatusProxyAuthRequired && !loggedIn:
		return fmt.Errorf("%s: name a Secret with username and password in the chart's proxy.credentialsSecretName", answered)
	case status == http.StatusProxyAuthRequired, status == http.StatusUnauthorized:
		return fmt.Errorf("%s: correct username and password in the proxy's Secret", answered)
	case status == http.StatusForbidden:
		return fmt.Errorf("%s: allow CONNECT to %s there", answered, address)
	}
	return fmt.Errorf("%s to CONNECT %s", answered, address)
}

// login is "user:password", or empty without a user. The files are read each time: the kubelet replaces them when their Secret changes.
func (p *Proxy) login() (string, error) {
	if p.credentials == "" {
		return "", nil
	}
	var parts [2]string
	for i, name := range [...]string{"username", "password"} {
		data, err := os.ReadFile(filepath.Join(p.credentials, name)) //nolint:gosec // the directory is configuration
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("reading its credentials: %w", err)
		}
		if len(data) > maxCredential {
			return "", fmt.Errorf("its %s has %d bytes, and at most %d are allowed", name, len(data), maxCredential)
		}
		parts[i] = strings.TrimRight(string(data), "\r\n")
	}
	if parts[0] == "" {
		return "", nil
	}
	if strings.Contains(parts[0], ":") {
		return "", errors.New("its username has a colon, which Basic authentication does not allow: correct the proxy's Secret")
	}
	return parts[0] + ":" + parts[1], nil
}
