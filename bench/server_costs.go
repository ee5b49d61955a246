package bench

// addServerCosts adds the socket calls and the applier's time between two readings of a server's metrics.
// Servers do not count their reads, so those are the clients' writes, of which a busy server may read several at once.
func addServerCosts(m, before, after map[string]float64, reads, messages, seconds float64) {
	if len(before) == 0 || len(after) == 0 {
		return
	}
	since := func(name string) float64 { return after[name] - before[name] }
	writes := since("parley_gateway_writes_total")
	m["socket_reads_per_s"], m["socket_writes_per_s"] = reads/seconds, writes/seconds
	if messages == 0 {
		return
	}
	m["socket_reads_per_send"], m["socket_writes_per_send"] = reads/messages, writes/messages
	if busy := since("parley_engine_applier_busy_seconds_total"); busy > 0 {
		m["applier_us_per_send"] = 1e6 * busy / messages
	}
}

// addBusiestThread adds the largest share that one thread had of the server's CPU time.
func addBusiestThread(m map[string]float64, before, after footprint) {
	if after.cpu <= before.cpu {
		return
	}
	for thread, cpu := range after.threads {
		m["busiest_thread_pct"] = max(m["busiest_thread_pct"], 100*float64(cpu-before.threads[thread])/float64(after.cpu-before.cpu))
	}
}
