// Command writer runs in a pod and writes to the systems of config/samples/stretched.
// GET :8080/SYSTEM returns a stateful.Report of all writes so far.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/stateful"
)

const timeout = 10 * time.Second

func main() {
	for _, system := range stateful.Systems() {
		client, err := system.Open(func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		})
		if err != nil {
			log.Fatal(err)
		}
		for err := prepare(client); err != nil; err = prepare(client) {
			log.Printf("%s: %v", system.Name, err)
			time.Sleep(time.Second)
		}
		// Three kind clusters leave little of two cores. A restarted pod must repeat no id.
		writer := &stateful.Writer{Client: client, Every: time.Second, First: int(time.Now().UnixMilli())}
		go writer.Run(context.Background())
		http.Handle("GET /"+system.Name, report(writer, time.Now()))
	}
	log.Fatal((&http.Server{Addr: ":8080", ReadHeaderTimeout: timeout}).ListenAndServe())
}

func prepare(client stateful.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return client.Prepare(ctx)
}

func report(writer *stateful.Writer, began time.Time) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		leader, unled := writer.Client.Leader(ctx)
		lost, unread := writer.Lost(ctx)
		if err := errors.Join(unled, unread); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(stateful.Report{Summary: writer.Since(began), Leader: leader, Lost: lost})
	}
}
