package main

import (
	"context"
	"flag"
	"net/http"
	"sync"
	"time"
)

// flood has many clients call again as soon as they have an answer, until ctx ends. They keep their connections and
// print nothing, so that a busy machine starves the gateways before it starves them.
func flood(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("flood", flag.ContinueOnError)
	url := flags.String("url", "", "what to get")
	clients := flags.Int("clients", 100, "how many calls are under way")
	if err := flags.Parse(args); err != nil {
		return err
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: *clients}, Timeout: 15 * time.Second}
	var calling sync.WaitGroup
	for range *clients {
		calling.Go(func() {
			for ctx.Err() == nil {
				began := time.Now()
				if _, err := get(ctx, client, *url); err != nil {
					time.Sleep(time.Second - time.Since(began))
				}
			}
		})
	}
	calling.Wait()
	return nil
}
