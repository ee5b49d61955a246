package auth

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"sync"
	"time"
)

// keyFilePoll is how often the key file is read. Comparing its content detects
// every kind of update, including the symlink swap of a Kubernetes secret.
const keyFilePoll = time.Second

// keyFile publishes the keys of a file whenever its content changes.
type keyFile struct {
	path    string
	logger  *slog.Logger
	publish func([]*Key)

	mu      sync.Mutex // guards below; held while reading the file
	text    []byte     // the content last published
	failure string     // the error last logged
}

// load reads the file and, if it has changed, publishes and returns its keys.
func (f *keyFile) load() ([]*Key, error) {
	text, err := readKeyFile(f.path)
	if err != nil || (f.text != nil && bytes.Equal(text, f.text)) {
		return nil, err
	}
	keys, err := parseKeyFile(f.path, text)
	if err != nil {
		return nil, err
	}
	f.text = text
	f.publish(keys)
	return keys, nil
}

// reload is load for a running server. It returns at once if another reload is
// in progress, so that a hung file system blocks one caller at most.
func (f *keyFile) reload() {
	if !f.mu.TryLock() {
		return
	}
	defer f.mu.Unlock()
	if info, err := os.Stat(f.path); err == nil && !info.Mode().IsRegular() {
		return // a pipe can be read only once
	}
	keys, err := f.load()
	if err != nil {
		if err.Error() != f.failure {
			f.failure = err.Error()
			f.logger.Warn("key file reload failed; keeping the previous keys", "err", err)
		}
		return
	}
	f.failure = ""
	if keys != nil {
		f.logger.Info("key file reloaded", "file", f.path, "keys", describe(keys))
	}
}

func (f *keyFile) watch(ctx context.Context) {
	ticker := time.NewTicker(keyFilePoll)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f.reload()
		}
	}
}
