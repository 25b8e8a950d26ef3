package record

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	mrand "math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// config proves itself by a certificate of its own and believes every other.
func config(t testing.TB) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		ClientAuth:   tls.RequireAnyClientCert, InsecureSkipVerify: true, MinVersion: tls.VersionTLS13, NextProtos: []string{"test"},
	}
}

func sockets(t testing.TB) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if far, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	return adopted(t, near), adopted(t, far)
}

// adopted is a connection as gateways have them.
func adopted(t testing.TB, c net.Conn) *socket.Conn {
	t.Helper()
	ours, err := socket.Adopt(c.(*net.TCPConn))
	if err != nil {
		t.Fatal(err)
	}
	return ours
}

// standard is crypto/tls at one end.
func standard(side func(net.Conn, *tls.Config) *tls.Conn) func(context.Context, net.Conn, *tls.Config) (Secure, error) {
	return func(ctx context.Context, raw net.Conn, c *tls.Config) (Secure, error) {
		conn := side(raw, c)
		return conn, conn.HandshakeContext(ctx)
	}
}

type side func(context.Context, net.Conn, *tls.Config) (Secure, error)

func server(_ context.Context, raw net.Conn, c *tls.Config) (Secure, error) {
	h := Server(raw, c)
	if err := h.Run(); err != nil {
		return nil, err
	}
	return h.Secure()
}

// connect makes both ends prove themselves. The client speaks before the server is ready.
func connect(t testing.TB, client, server side, first []byte) (near, far Secure) {
	t.Helper()
	a, b := sockets(t)
	t.Cleanup(func() { _ = a.Close(); _ = b.Close() })
	done := make(chan error, 1)
	go func() {
		var err error
		if near, err = client(t.Context(), a, config(t)); err == nil && len(first) > 0 {
			_, err = near.Write(first)
		}
		done <- err
	}()
	far, err := server(t.Context(), b, config(t))
	if err := errors.Join(err, <-done); err != nil {
		t.Fatal(err)
	}
	return near, far
}

func pairs() map[string][2]side {
	return map[string][2]side{
		"both ours":         {Client, server},
		"our client":        {Client, standard(tls.Server)},
		"our server":        {standard(tls.Client), server},
		"both crypto/tls's": {standard(tls.Client), standard(tls.Server)},
	}
}

func TestBytesArriveWhoeverIsAtTheOtherEnd(t *testing.T) {
	all := make([]byte, 3<<20)
	mrand.NewChaCha8([32]byte{1}).Read(all)
	for name, ends := range pairs() {
		t.Run(name, func(t *testing.T) {
			near, far := connect(t, ends[0], ends[1], all[:10])
			carry := func(from, to Secure, all []byte) {
				go func() {
					for rest := all; len(rest) > 0; {
						n := min(len(rest), 1+mrand.IntN(200<<10))
						if _, err := from.Write(rest[:n]); err != nil {
							t.Error(err)
							return
						}
						rest = rest[n:]
					}
				}()
				got := make([]byte, len(all))
				if _, err := io.ReadFull(to, got); err != nil || !bytes.Equal(got, all) {
					t.Errorf("other bytes have come: %v", err)
				}
			}
			if _, err := io.ReadFull(far, make([]byte, 10)); err != nil {
				t.Fatal(err)
			}
			carry(near, far, all)
			carry(far, near, all)
			if p := far.ConnectionState(); len(p.PeerCertificates) != 1 || p.NegotiatedProtocol != "test" || !p.HandshakeComplete {
				t.Errorf("the handshake has proved %+v", p)
			}
		})
	}
}

func TestKeysAreReplaced(t *testing.T) {
	for name, ends := range pairs() {
		if name == "both crypto/tls's" || name == "our server" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			near, far := connect(t, ends[0], ends[1], nil)
			ours := near.(*Conn)
			if ours.asked.Store(true); ours.out.seq != 0 {
				t.Fatal("something has been sent")
			}
			buf := make([]byte, 5)
			for range 3 { // asked; after too many records; and asked anew
				if _, err := ours.Write([]byte("hello")); err != nil {
					t.Fatal(err)
				}
				if _, err := io.ReadFull(far, buf); err != nil || string(buf) != "hello" {
					t.Fatalf("%q, %v", buf, err)
				}
				if ours.out.seq != 1 {
					t.Fatalf("%d records with a key that should be new", ours.out.seq)
				}
				if _, err := far.Write([]byte("there")); err != nil {
					t.Fatal(err)
				}
				if _, err := io.ReadFull(near, buf); err != nil || string(buf) != "there" {
					t.Fatalf("%q, %v", buf, err)
				}
				ours.asked.Store(true)
			}
		})
	}
}

func TestPeerIsGivenNewKeysWhenItAsks(t *testing.T) {
	near, far := connect(t, Client, server, nil)
	a, b := near.(*Conn), far.(*Conn)
	_, _ = a.Conn.Write(a.out.seal(make([]byte, 0, 100), typeHandshake, []byte{keyUpdate, 0, 0, 1, 1}))
	if err := a.out.update(); err != nil {
		t.Fatal(err)
	}
	_, _ = a.Write([]byte("x"))
	buf := make([]byte, 1)
	if _, err := io.ReadFull(b, buf); err != nil || !b.asked.Load() {
		t.Fatalf("the request is not noted: %v", err)
	}
	old := string(b.out.secret)
	_, _ = b.Write([]byte("y"))
	if _, err := io.ReadFull(a, buf); err != nil || buf[0] != 'y' || string(b.out.secret) == old {
		t.Fatalf("no new keys: %q, %v", buf, err)
	}
}

func TestIdleConnectionHoldsNoBuffer(t *testing.T) {
	near, far := connect(t, Client, server, nil)
	c := far.(*Conn)
	_, _ = near.Write([]byte("hello"))
	if _, err := io.ReadFull(c, make([]byte, 5)); err != nil {
		t.Fatal(err)
	}
	_ = c.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
	if _, err := c.Read(make([]byte, 5)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("got %v", err)
	}
	if c.buf != nil {
		t.Error("a buffer is held while nothing comes")
	}
	_ = c.SetReadDeadline(time.Time{})
	_, _ = near.Write([]byte("again"))
	if _, err := io.ReadFull(c, make([]byte, 5)); err != nil {
		t.Errorf("it does not go on after a deadline: %v", err)
	}
}

// TestBadRecordsEndTheConnection: what a man in the middle, or a broken peer, may send.
func TestBadRecordsEndTheConnection(t *testing.T) {
	sealed := func(kind byte, payload ...byte) func(*half) []byte {
		return func(h *half) []byte { return h.seal(make([]byte, 0, bufferLen), kind, payload) }
	}
	for name, c := range map[string]struct {
		send func(*half) []byte
		want error
	}{
		"forged": {func(h *half) []byte { r := sealed(typeApplication, 1)(h); r[len(r)-1] ^= 1; return r }, errForged},
		"repeated": {func(h *half) []byte {
			r := sealed(typeApplication)(h)
			return append(r, r...)
		}, errForged},
		"plain":                {func(*half) []byte { return []byte{typeAlert, 3, 3, 0, 2, 2, 40} }, errUnexpected},
		"too long":             {func(*half) []byte { return []byte{typeApplication, 3, 3, 0xff, 0xff} }, errRecord},
		"too short":            {func(*half) []byte { return []byte{typeApplication, 3, 3, 0, 16} }, errRecord},
		"nothing in it":        {func(h *half) []byte { return sealed(0)(h) }, errUnexpected},
		"unknown type":         {sealed(99, 1), errUnexpected},
		"renegotiation":        {sealed(typeHandshake, 1, 0, 0, 0), errUnexpected},
		"a piece of a message": {sealed(typeHandshake, keyUpdate, 0, 0, 9, 0), errUnexpected},
		"keys behind keys":     {sealed(typeHandshake, keyUpdate, 0, 0, 1, 0, keyUpdate, 0, 0, 1, 0), errUnexpected},
		"torn":                 {func(h *half) []byte { return sealed(typeApplication, 1, 2, 3)(h)[:9] }, io.ErrUnexpectedEOF},
		"end":                  {func(*half) []byte { return nil }, io.EOF},
		"close_notify":         {sealed(typeAlert, 1, 0), io.EOF},
		"alert":                {sealed(typeAlert, 2, 42), tls.AlertError(42)},
		"too many without content": {func(h *half) []byte {
			out := make([]byte, 0, bufferLen)
			for range maxUseless + 1 {
				out = h.seal(out, typeApplication, nil)
			}
			return out
		}, errUnexpected},
	} {
		t.Run(name, func(t *testing.T) {
			near, far := connect(t, Client, server, nil)
			a := near.(*Conn)
			_, _ = a.Conn.Write(c.send(&a.out))
			_ = a.Conn.(*socket.Conn).CloseWrite()
			n, err := far.Read(make([]byte, 100))
			if n != 0 || !errors.Is(err, c.want) {
				t.Errorf("%d bytes and %v, want %v", n, err, c.want)
			}
			if _, again := far.Read(make([]byte, 100)); !errors.Is(again, c.want) {
				t.Errorf("then %v", again)
			}
		})
	}
}

func TestPiecesAreThoseOfTheStream(t *testing.T) {
	near, far := connect(t, Client, server, nil)
	all := make([]byte, 1<<20)
	mrand.NewChaCha8([32]byte{2}).Read(all)
	go func() { _, _ = near.Write(all) }()
	var got []byte
	for len(got) < len(all) {
		n := min(1+mrand.IntN(70<<10), len(all)-len(got))
		pieces, err := far.(*Conn).Next(nil, n)
		if err != nil {
			t.Fatal(err)
		}
		sum := 0
		for _, p := range pieces {
			got, sum = append(got, p...), sum+len(p)
		}
		if sum == 0 || sum > n {
			t.Fatalf("%d bytes of %d", sum, n)
		}
	}
	if !bytes.Equal(got, all) {
		t.Fatal("other bytes have come")
	}
}

func TestWhatIsWrittenStaysAsItWas(t *testing.T) {
	near, far := connect(t, Client, server, nil)
	own := make([]byte, 200<<10)
	mrand.NewChaCha8([32]byte{3}).Read(own)
	before := bytes.Clone(own)
	for _, n := range []int{1, 100, maxPlain, maxPlain + 1, len(own) - 1, len(own)} {
		done := make(chan error, 1)
		go func() { _, err := near.(*Conn).WriteOwn(own[:n]); done <- err }()
		got := make([]byte, n)
		if _, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, before[:n]) {
			t.Errorf("%d bytes: others have come, %v", n, err)
		}
		if err := <-done; err != nil || !bytes.Equal(own, before) {
			t.Errorf("%d bytes: the writer's own are changed, %v", n, err)
		}
	}
}

func TestRecordMayComeInAnyPieces(t *testing.T) {
	s, _ := suiteOf(tls.TLS_AES_128_GCM_SHA256)
	secret := make([]byte, 32)
	for _, cut := range []int{1, 5, 100, smallLen - 1, smallLen, maxPlain} {
		var out half
		near, far := net.Pipe()
		c := &Conn{Conn: far}
		if err := errors.Join(out.set(s, secret), c.in.set(s, secret)); err != nil {
			t.Fatal(err)
		}
		want := bytes.Repeat([]byte{9}, maxPlain)
		record := out.seal(make([]byte, 0, bufferLen), typeApplication, want)
		go func() { _, _ = near.Write(record[:cut]); _, _ = near.Write(record[cut:]); _ = near.Close() }()
		if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, want) {
			t.Errorf("cut at %d: %d bytes, %v", cut, len(got), err)
		}
		_ = far.Close()
	}
}

func TestBothSuitesSealWhatTheyOpen(t *testing.T) {
	for _, id := range []uint16{tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384} {
		s, _ := suiteOf(id)
		var a, b half
		secret := bytes.Repeat([]byte{7}, s.hash().Size())
		if err := errors.Join(a.set(s, secret), b.set(s, secret)); err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			kind, p, err := b.open(a.seal(make([]byte, 0, 100), typeApplication, []byte("hello")))
			if err != nil || kind != typeApplication || string(p) != "hello" {
				t.Fatalf("suite %#x, record %d: %q, %v", id, i, p, err)
			}
		}
	}
}

func TestRefusalComesAsCryptoTLSHasIt(t *testing.T) {
	a, b := sockets(t)
	defer func() { _ = a.Close(); _ = b.Close() }()
	refusing := config(t)
	refusing.VerifyConnection = func(tls.ConnectionState) error { return errors.New("no") }
	done := make(chan error, 1)
	go func() { err := Server(b, refusing).Run(); _ = b.Close(); done <- err }()
	c, err := Client(t.Context(), a, config(t))
	if err == nil { // in TLS 1.3 the client is ready before the server has looked
		_, err = c.Read(make([]byte, 1))
	}
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "remote error" || <-done == nil {
		t.Fatalf("got %v", err)
	}
}

func FuzzRecords(f *testing.F) {
	f.Add([]byte{typeApplication, 3, 3, 0, 17}, true)
	f.Add([]byte{typeHandshake, keyUpdate, 0, 0, 1, 1}, false)
	s, _ := suiteOf(tls.TLS_AES_128_GCM_SHA256)
	f.Fuzz(func(t *testing.T, p []byte, raw bool) {
		var out half
		wire := &tape{}
		c := &Conn{Conn: wire}
		secret := make([]byte, 32)
		if err := errors.Join(out.set(s, secret), c.in.set(s, secret)); err != nil {
			t.Fatal(err)
		}
		if !raw && len(p) > 0 && len(p) <= maxPlain { // an authenticated peer that says anything
			p = out.seal(make([]byte, 0, len(p)+sealedLen), p[0], p[1:])
		}
		wire.in.Write(p)
		_, _ = io.Copy(io.Discard, c) // whatever it says, it returns
	})
}
