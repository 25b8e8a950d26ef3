package stateful

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/lib/pq"
)

// Password is what the tests put into the Secret patroni.
const Password = "only-for-tests"

// poolSize carries 20 writes a second even while both the client and the standby are relayed, and a commit takes 430 ms.
const poolSize = 16

type patroni struct{ *sql.DB }

// DialTimeout implements pq.Dialer.
func (d Dial) DialTimeout(_, address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := d(ctx, address)
	if err != nil {
		return nil, err
	}
	return impatient{conn}, nil
}

// impatient has the socket timeout that lib/pq lacks: a query's context does not end its wait for a lost server.
type impatient struct{ net.Conn }

func (c impatient) Read(p []byte) (int, error) {
	defer time.AfterFunc(writeTimeout, func() { _ = c.Close() }).Stop()
	return c.Conn.Read(p)
}

func openPatroni(dial Dial) (Client, error) {
	var hosts []string
	for _, cluster := range Clusters() {
		hosts = append(hosts, Host("patroni", cluster))
	}
	connector, err := pq.NewConnector("user=postgres sslmode=disable target_session_attrs=read-write connect_timeout=1 password=" + Password + " host=" + strings.Join(hosts, ","))
	if err != nil {
		return nil, err
	}
	connector.Dialer(dial)
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(poolSize)
	db.SetMaxIdleConns(poolSize)
	return patroni{db}, nil
}

// exec never cancels a statement: PostgreSQL then acknowledges a commit that no standby has.
func (p patroni) exec(ctx context.Context, statement string) error {
	conn, err := p.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_, err = conn.ExecContext(context.WithoutCancel(ctx), statement)
	return err
}

func (p patroni) Prepare(ctx context.Context) error {
	var standby string
	if err := p.QueryRowContext(ctx, "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync' AND current_setting('synchronous_standby_names') <> '*'").Scan(&standby); err != nil {
		return fmt.Errorf("looking for a synchronous standby: %w", err)
	}
	return p.exec(ctx, "CREATE TABLE IF NOT EXISTS orders (id bigint PRIMARY KEY)")
}

func (p patroni) Write(ctx context.Context, id int) error {
	return p.exec(ctx, fmt.Sprintf("INSERT INTO orders VALUES (%d)", id)) // a parameter would cost a round trip
}

func (p patroni) Stored(ctx context.Context) (ids []int, err error) {
	var all pq.Int64Array
	err = p.QueryRowContext(ctx, "SELECT array_agg(id) FROM orders").Scan(&all)
	for _, id := range all {
		ids = append(ids, int(id))
	}
	return ids, err
}

// Leader fails unless both standbys stream. The primary is in the third cluster, and its timeline is the term.
func (p patroni) Leader(ctx context.Context) (l Leader, err error) {
	err = p.QueryRowContext(ctx, `SELECT min(name), ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int FROM unnest($1::text[]) name
		WHERE name NOT IN (SELECT application_name FROM pg_stat_replication WHERE state = 'streaming') HAVING count(*) = 1`, pq.StringArray(Clusters())).Scan(&l.Cluster, &l.Term)
	if err != nil {
		return l, fmt.Errorf("looking for a primary with two standbys: %w", err)
	}
	return l, nil
}
