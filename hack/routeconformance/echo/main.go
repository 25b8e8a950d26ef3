// Command echo stands in for echo-advanced, the image of Gateway API's mesh tests, which is Istio's test program.
// It has only what those tests use.
//
// Under the name client it sends requests, and prints each response as lines of the form Key=value:
//
//	client URL [--method=M] [-H name:value]... [--count=N]
//
// Under any other name it serves HTTP on port 8080 and gRPC on port 7070, and ignores its arguments.
package main

import (
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	var err error
	if filepath.Base(os.Args[0]) == "client" {
		err = runClient(os.Args[1:], os.Stdout)
	} else {
		err = serve()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
