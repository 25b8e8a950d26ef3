package healthcheck

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgproto3"
	"golang.org/x/sync/singleflight"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// databaseUser is the name under which checks begin a login. It need not exist.
const databaseUser = "causeway"

// askTCP passes when the expected bytes have come, or at once if the check expects none.
func askTCP(conn net.Conn, check federation.HealthCheck) error {
	send, sendErr := check.Send.Decode()
	expect, expectErr := check.Expect.Decode()
	if err := errors.Join(sendErr, expectErr); err != nil {
		return err
	}
	if _, err := conn.Write(send); err != nil {
		return plain(err, "the connection has ended")
	}
	answer := make([]byte, 0, maxBody)
	for !bytes.Contains(answer, expect) {
		n, err := conn.Read(answer[len(answer):cap(answer)])
		if answer = answer[:len(answer)+n]; n == 0 {
			return plain(err, "the answer lacks the expected bytes")
		}
	}
	return nil
}

// askPostgreSQL passes if the server would take a login. Like libpq it prefers TLS, so a server that requires TLS logs no refusal.
// It hangs up when it is asked for a password, which the server expects of a client that has none.
func askPostgreSQL(conn net.Conn) error {
	const invalid = "no valid PostgreSQL response"
	request, _ := new(pgproto3.SSLRequest).Encode(nil) // it cannot fail
	offer := make([]byte, 1)
	_, _ = conn.Write(request) // the read tells
	switch _, err := io.ReadFull(conn, offer); {
	case err == nil && offer[0] == 'S':
		conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"postgresql"}}) //nolint:gosec // no root is known, and nothing secret is sent
		defer func() { _ = conn.Close() }()
	case err != nil || offer[0] != 'N':
		return plain(err, invalid)
	}
	client := pgproto3.NewFrontend(conn, conn)
	client.SetMaxBodyLen(maxBody)
	client.Send(&pgproto3.StartupMessage{
		ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": databaseUser, "database": "postgres", "application_name": userAgent},
	})
	_ = client.Flush() // the read tells
	for limit := maxStartupMessages; limit > 0; limit-- {
		message, err := client.Receive()
		switch m := message.(type) {
		case *pgproto3.ErrorResponse:
			return postgreSQLFault(m.Code)
		case *pgproto3.AuthenticationOk, *pgproto3.ParameterStatus, *pgproto3.BackendKeyData, *pgproto3.NoticeResponse: // it asks for no password
		case *pgproto3.ReadyForQuery:
			client.Send(new(pgproto3.Terminate))
			_ = client.Flush() // it has passed
			return nil
		case pgproto3.AuthenticationResponseMessage:
			return nil
		default:
			return plain(err, invalid)
		}
	}
	return errors.New(invalid)
}

// maxStartupMessages is far more than a server sends before it is ready for a query.
const maxStartupMessages = 100

// postgreSQLFault is nil for an SQLSTATE that refuses only this user or database.
func postgreSQLFault(code string) error {
	switch {
	case strings.HasPrefix(code, "57"):
		return errors.New("the server is starting, recovering or stopping")
	case strings.HasPrefix(code, "53"):
		return errors.New("the server has too many connections, or lacks another resource")
	}
	return nil
}

// maxMySQLStall is for how long a handshake waits for a server that has accepted its connection.
const maxMySQLStall = time.Hour

// mySQLHandshakes has the handshakes under way, by address and port of the check.
var mySQLHandshakes singleflight.Group

// awaitMySQL leaves a handshake open when ctx ends, and later checks of the endpoint wait for the same one. A server that resumes
// after a stall would count each connection that was given up meanwhile.
func awaitMySQL(ctx context.Context, served table.Served, address string) error {
	done := mySQLHandshakes.DoChan(fmt.Sprint(address, " ", served.Check.PodPort), func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxMySQLStall)
		defer cancel()
		return nil, ask(ctx, func() (net.Conn, error) { return Dial(ctx, served, served.Check, address, maxTimeout) }, "", served.Check)
	})
	select {
	case result := <-done:
		return result.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// askMySQL passes if the server judges a login, whatever the verdict. The handshake is always completed: a server counts those
// that break off, and blocks their host at max_connect_errors.
func askMySQL(ctx context.Context, conn net.Conn) error {
	config, dial := mysql.NewConfig(), once(&limitedConn{conn, io.LimitReader(conn, maxBody)})
	config.User, config.Logger, config.AllowCleartextPasswords = databaseUser, new(mysql.NopLogger), true // the password is empty
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return dial() }
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return err
	}
	session, err := connector.Connect(ctx)
	if err == nil {
		_ = session.Close() // it has passed
		return nil
	}
	refusal, refused := errors.AsType[*mysql.MySQLError](err)
	if !refused {
		return plain(err, "no valid MySQL response")
	}
	if fault := mySQLFaults[refusal.Number]; fault != "" {
		return fmt.Errorf("%s (error %d)", fault, refusal.Number)
	}
	return nil
}

// mySQLFaults are the errors that any other client behind this gateway would get too.
var mySQLFaults = map[uint16]string{
	1040: "the server has too many connections",
	1041: "the server is out of memory",
	1053: "the server is stopping",
	1129: "the server has blocked this gateway",
	1130: "no account of the server admits this gateway",
	1135: "the server cannot start a thread",
	3032: "the server is in offline mode",
}

// limitedConn reads a bounded amount.
type limitedConn struct {
	net.Conn
	limited io.Reader
}

func (c *limitedConn) Read(p []byte) (int, error) { return c.limited.Read(p) }

// askRedis sends PING, or ROLE for a primary check, and then QUIT. A server that asks for a password works, but does not tell its role.
func askRedis(conn net.Conn, primary bool) error {
	command := "PING"
	if primary {
		command = "ROLE"
	}
	_, _ = fmt.Fprintf(conn, "*1\r\n$4\r\n%s\r\n*1\r\n$4\r\nQUIT\r\n", command) // the read tells
	lines := bufio.NewScanner(io.LimitReader(conn, maxBody))
	next := func() string {
		lines.Scan()
		return lines.Text()
	}
	defer func() {
		for lines.Text() != "+OK" && lines.Scan() { //nolint:revive // unread bytes would turn the close into a reset
		}
	}()
	switch word, _, _ := strings.Cut(next(), " "); {
	case !primary && (word == "+PONG" || word == "-NOAUTH" || word == "-NOPERM"):
		return nil
	case word == "-NOAUTH", word == "-NOPERM":
		return errors.New("the server tells its role only after a login")
	case word == "-LOADING", word == "-BUSY", word == "-MASTERDOWN", word == "-MISCONF", word == "-DENIED", word == "-ERR":
		return errors.New("the server answers " + word[1:])
	case !primary || !strings.HasPrefix(word, "*"):
		return plain(lines.Err(), "no valid Redis response")
	case next() != "$6" || next() != "master":
		return errors.New("its role is not master")
	}
	return nil
}
