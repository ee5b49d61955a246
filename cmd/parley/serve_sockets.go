package main

import (
	"cmp"
	"log/slog"
	"runtime"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/base/memory"
)

const (
	// With memory.Ample or more, the default session limit is at least sessionsDefaultMin. The session
	// tables are allocated at the start, so it is at most sessionsDefaultMax.
	sessionsSmallMin   = 1_000
	sessionsDefaultMin = 16_000
	sessionsDefaultMax = 250_000

	// The memory of a session, including the kernel's and the garbage collector's share.
	sessionMemory    = 16 << 10
	tlsSessionMemory = 24 << 10

	// Each poller has a table of up to 16 MiB, so a small container on a large host gets few.
	pollersDefaultMax = 8
	memoryPerPoller   = 256 << 20
	pollersMax        = len(gateway.Stats{}.PollerCPUs)

	// A poller's four descriptors come out of the reserve. An empty store needs about half of reservedDescriptorsMin.
	descriptorsPerPoller   = 1024
	reservedDescriptorsMin = 64
)

// initialCores reflects GOMAXPROCS and a container's CPU limit, before addProcessors raises it.
var initialCores = runtime.GOMAXPROCS(0)

// socketResources are what one process may use for client connections.
type socketResources struct {
	cores, descriptors int
	memory             int  // of the whole server; 0 if unknown
	besideStore        bool // a store needs a part of the memory
	tls                bool
	processes          int // that share the memory
}

// resourcesOfProcess returns the share of one of several processes that hold connections.
func resourcesOfProcess(memory, processes int, besideStore bool, front *gateway.ListenerOptions) socketResources {
	var limit syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) // the listener reports a failure
	return socketResources{
		cores: initialCores / processes, descriptors: int(min(limit.Cur, 1<<30)), //nolint:gosec // it is limited here
		memory: memory, processes: processes,
		besideStore: besideStore, tls: front.CertFile != "",
	}
}

// pollers returns the default number of pollers.
func (r socketResources) pollers() int {
	n := min(r.cores/2, r.descriptors/descriptorsPerPoller, pollersDefaultMax)
	if r.memory > 0 {
		n = min(n, r.memory/r.processes/memoryPerPoller)
	}
	return max(n, 1)
}

// connections returns how many the listener accepts at most; see gateway.ListenerOptions.DescriptorReserve.
func (r socketResources) connections() int { return r.descriptors - min(r.descriptors/16, 1024) }

// sessions returns the default session limit, and what sets it.
func (r socketResources) sessions() (limit int, limitedBy string) {
	// An eighth of the descriptors is left for the store's files, uploads and handshakes.
	byDescriptors := max(r.descriptors-r.descriptors/8, min(r.connections(), sessionsDefaultMin))
	byDescriptors = min(byDescriptors, max(r.descriptors-reservedDescriptorsMin, 1))

	space, each, least := r.memory/r.processes/5*4, sessionMemory, sessionsDefaultMin
	if r.besideStore {
		space /= 2
	}
	if r.tls {
		each = tlsSessionMemory
	}
	if r.memory > 0 && r.memory < memory.Ample {
		least = sessionsSmallMin
	}
	byMemory := max(space/each, least)

	limit = min(byDescriptors, byMemory, sessionsDefaultMax)
	switch limit {
	case byDescriptors:
		return limit, "file descriptors"
	case byMemory:
		return limit, "memory"
	default:
		return limit, "the highest default"
	}
}

// fitSockets chooses the session limit and the number of pollers, unless the operator has set them, and sizes the buffers.
func fitSockets(o *gateway.Options, front *gateway.ListenerOptions, flags *pflag.FlagSet, r socketResources, log *slog.Logger) {
	o.Pollers = cmp.Or(o.Pollers, r.pollers())
	buffers := besideGateways(r.memory, supervisedGateways())
	fitSocketMemory(o, buffers, r.processes)
	if r.memory < memory.Ample {
		front.WaitingMax = memory.HTTPConnections(buffers / r.processes)
	}
	limitedBy := "--sessions"
	if !flags.Changed("sessions") {
		o.SessionsMax, limitedBy = r.sessions()
	}
	log.Info("connection capacity", "sessions", o.SessionsMax, "limited_by", limitedBy,
		"descriptors", r.descriptors, "memory", mebibytes(r.memory/r.processes), "pollers", o.Pollers,
		"send_buffers", mebibytes(o.OutboxBytesMax), "partial_messages", mebibytes(o.PartialBytesMax))
	r.warnAboutSessions(o.SessionsMax, log)
}

// warnAboutSessions warns if the process cannot reach a session limit.
func (r socketResources) warnAboutSessions(sessions int, log *slog.Logger) {
	if sessions > r.connections() {
		log.Warn("the file descriptor limit allows fewer connections than --sessions; raise it with ulimit -Hn or LimitNOFILE=",
			"sessions", sessions, "connections", r.connections())
	}
}
