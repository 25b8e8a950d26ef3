//go:build compat

// Putbackup decrypts a founder's backup, puts it into an API server, and prints it as JSON, with its private keys.
// It is the part of `causewayctl init --restore` that dials no recorded address and waits for no pod.
// e2e/internal/compat runs it, because that package may not import cmd/internal.
//
//	putbackup FILE PASSPHRASE KUBECONFIG
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"

	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/backup"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: putbackup FILE PASSPHRASE KUBECONFIG")
	}
	if err := put(context.Background(), os.Args[1], os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
}

func put(ctx context.Context, file, passphrase, kubeconfig string) error {
	b, err := backup.Read(file, passphrase)
	if err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	kube, err := client.New(config, client.Options{})
	if err != nil {
		return err
	}
	if err := b.Put(ctx, kube); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(b)
}
