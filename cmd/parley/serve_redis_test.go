package main

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestRedisAddresses(t *testing.T) {
	c, _ := storeConfig(t, "--redis", "7000, redis.example,[::1]:7001,")
	if got, want := fmt.Sprint(c.Presence.Addresses), "[127.0.0.1:7000 redis.example:6379 [::1]:7001]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The server has a certificate from a private CA, and requires one from its clients.
func TestRedisTLSFlags(t *testing.T) {
	testenv.Require(t, "redis-server", "redis-cli")
	server, err := redistest.StartStandalone(true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	ca, cert, key := "--redis-tls-ca="+server.CertFile(), "--redis-tls-cert="+server.CertFile(), "--redis-tls-key="+server.KeyFile()
	for _, test := range []struct {
		flags   []string
		failure string // in the log
	}{
		{[]string{ca, cert, key}, ""},
		{[]string{ca}, "presence is degraded"},
		{[]string{cert, key}, "unknown authority"},
		{[]string{ca, cert, key, "--redis-tls-server-name=other.example"}, "other.example"},
	} {
		c, _ := storeConfig(t, append(test.flags, "--gateway=a", "--redis", server.Addresses()[0])...)
		var log bytes.Buffer
		c.Presence.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.Presence.Timeout = time.Minute // otherwise a slow machine logs a timeout in place of the cause
		var connected bool
		testenv.Eventually(t, "a handshake within the dial timeout", func() bool {
			log.Reset()
			connected = connectsToRedis(t, c.Presence, test.failure == "")
			return connected || (!strings.Contains(log.String(), "deadline exceeded") && !strings.Contains(log.String(), "timeout"))
		})
		if connected != (test.failure == "") || !strings.Contains(log.String(), test.failure) {
			t.Errorf("%v: connected is %v, and the log has %q; want %q", test.flags, connected, &log, test.failure)
		}
	}
}

// connectsToRedis opens and closes a registry, and reports whether it sent a heartbeat. With wait, it waits for one.
func connectsToRedis(t *testing.T, o presence.RedisOptions, wait bool) bool {
	t.Helper()
	r, err := presence.OpenRedis(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if wait {
		testenv.Eventually(t, "a heartbeat", func() bool { return r.Stats().Beats > 0 })
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	return r.Stats().Beats > 0
}
