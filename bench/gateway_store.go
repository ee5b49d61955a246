package bench

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"
)

// addStore adds what a standalone server's store did between two readings.
func addStore(m map[string]float64, messages float64, before, after *glance) {
	since := func(name string) float64 { return after.told["parley_"+name] - before.told["parley_"+name] }
	if messages == 0 || len(before.told) == 0 || len(after.told) == 0 {
		return
	}
	m["log_write_share"] = since("wal_sync_seconds_sum") / after.server.at.Sub(before.server.at).Seconds()
	segments := since("engine_flushed_bytes_total") + since("engine_merged_bytes_total")
	m["engine_bytes_per_msg"] = (since("wal_bytes_total") + segments) / messages
	m["merges"], m["merged_bytes_per_msg"] = since("engine_merges_total"), since("engine_merged_bytes_total")/messages
	if written := after.server.written - before.server.written; written > 0 { // the kernel counts none for a memory disk
		m["disk_bytes_per_msg"] = float64(written) / messages
	}
	if flushed := after.told["parley_engine_segment_messages"]; flushed > 0 {
		m["stored_bytes_per_msg"] = after.told["parley_engine_segment_bytes"] / flushed
	}
}

// profileStages starts a CPU profile of the server for the measurement. The function that it returns
// waits for the profile, and divides the server's CPU per message among the stages.
func (r *gatewayRun) profileStages(ctx context.Context) (add func() error) {
	seconds := int(min(r.Duration, profileMax) / time.Second)
	if !r.Stages || seconds == 0 {
		return func() error { return nil }
	}
	var profile []byte
	done := make(chan error, 1)
	go func() {
		var err error
		profile, err = get(ctx, http.MethodGet, fmt.Sprint(r.server.Admin(), "/debug/pprof/profile?seconds=", seconds), nil)
		done <- err
	}()
	return func() error {
		if err := <-done; err != nil {
			return fmt.Errorf("profile the server: %w", err)
		}
		stages, err := readStages(bytes.NewBuffer(profile))
		r.metrics["apply_share"] = stages["apply"].Seconds() / float64(seconds)
		r.metrics["poller_share"] = stages["poller"].Seconds() / float64(seconds)
		addStageCosts(r.metrics, stages)
		return err
	}
}
