package object

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"sync/atomic"
	"time"
)

// probeInterval is the minimum time between two probes of a Monitor.
const probeInterval = 15 * time.Second

// Monitor is a Store that tracks whether the store inside it works. Run probes the store by
// writing, reading and deleting a small object: at the start, after a failed call, and repeatedly
// until a probe succeeds. A working store is left alone, because every probe leaves a version in a
// versioned bucket.
type Monitor struct {
	Store

	suspect chan struct{}          // a call has failed since the last probe
	fault   atomic.Pointer[string] // nil if the last probe succeeded
}

// NewMonitor wraps a store. Nothing is probed until Run is called.
func NewMonitor(s Store) *Monitor { return &Monitor{Store: s, suspect: make(chan struct{}, 1)} }

// Fault returns why the last probe failed, or "" if it succeeded. The text names no bucket, host or
// path, so it can be public; the log has the details.
func (m *Monitor) Fault() string {
	if fault := m.fault.Load(); fault != nil {
		return *fault
	}
	return ""
}

// Run probes the store until ctx ends, and logs each change of its state.
func (m *Monitor) Run(ctx context.Context, logger *slog.Logger) {
	name := probePrefix + rand.Text() // two servers may share an archive
	for {
		err := probeWrite(ctx, m.Store, name)
		if ctx.Err() != nil {
			return
		}
		m.report(err, logger)
		select {
		case <-ctx.Done():
			return
		case <-time.After(probeInterval):
		}
		if err != nil {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-m.suspect:
		}
	}
}

func (m *Monitor) report(err error, logger *slog.Logger) {
	if err == nil {
		if m.fault.Swap(nil) != nil {
			logger.Info("object store works again")
		}
		return
	}
	if cause := Cause(err); cause != m.Fault() {
		logger.Error("object store check failed; check its URL, credentials and permissions", "cause", cause, "err", err)
		m.fault.Store(&cause)
	}
}

// observe requests a probe if a call failed or timed out. A missing object and a cancelled call do
// not count, because any client can cause them on a working store.
func (m *Monitor) observe(ctx context.Context, err error) error {
	if err != nil && !errors.Is(err, ErrExists) && !errors.Is(err, ErrNotFound) && !errors.Is(ctx.Err(), context.Canceled) {
		select {
		case m.suspect <- struct{}{}:
		default:
		}
	}
	return err
}

// Put implements Store.
func (m *Monitor) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o PutOptions) (Info, error) {
	info, err := m.Store.Put(ctx, name, body, size, o)
	return info, m.observe(ctx, err)
}

// Get implements Store.
func (m *Monitor) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	r, err := m.Store.Get(ctx, name, offset, length)
	return r, m.observe(ctx, err)
}

// Delete implements Store.
func (m *Monitor) Delete(ctx context.Context, name string) error {
	return m.observe(ctx, m.Store.Delete(ctx, name))
}
