package server

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// reloadEvery is how often the file with the clients' CAs is read.
const reloadEvery = time.Second

// RunReloading runs a member until ctx ends, and restarts it whenever the CAs of its clients change: etcd
// reads them only once, and the restart also ends the connections of a CA that is gone. A file
// rotation.StoreCAsFile beside Config.ClientCAFile takes that file's place while it exists.
func RunReloading(ctx context.Context, cfg Config, deps Deps) error {
	for {
		current := cfg
		var cas []byte
		current.ClientCAFile, cas = clientCAs(cfg.ClientCAFile)
		s, err := New(current, deps)
		if err != nil {
			return err
		}
		running, stop := context.WithCancel(ctx)
		watched := make(chan struct{}) // closed when the watch has ended
		go func() {
			defer close(watched)
			defer stop()
			awaitOtherCAs(running, cfg.ClientCAFile, cas)
		}()
		err = s.Run(running)
		stop()
		<-watched
		if err != nil || ctx.Err() != nil {
			return err
		}
		s.log.Info("the CAs of the policy store have changed: restarting")
	}
}

// clientCAs returns the file to use and its content, which is nil if it holds no usable CAs.
func clientCAs(file string) (string, []byte) {
	if file == "" {
		return "", nil
	}
	for _, name := range []string{filepath.Join(filepath.Dir(file), rotation.StoreCAsFile), file} {
		if text, err := os.ReadFile(name); err == nil { //nolint:gosec // the administrator's path
			if _, err := rotation.ParseRoots(text); err == nil {
				return name, text
			}
		}
	}
	return file, nil
}

// awaitOtherCAs returns when ctx ends, or when other usable CAs than loaded are there.
func awaitOtherCAs(ctx context.Context, file string, loaded []byte) {
	ticker := time.NewTicker(reloadEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if _, now := clientCAs(file); now != nil && !bytes.Equal(now, loaded) {
			return
		}
	}
}
