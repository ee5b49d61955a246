package main

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

// storeConfig returns the configuration of a development server with the given flags.
func storeConfig(t *testing.T, args ...string) (node.Config, *pflag.FlagSet) {
	t.Helper()
	var store storeFlags
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	store.add(flags)
	if err := flags.Parse(append(args, "--dev")); err != nil {
		t.Fatal(err)
	}
	c, err := store.config(flags)
	if err != nil {
		t.Fatal(err)
	}
	return c, flags
}

func TestDefaultsFollowMemoryLimit(t *testing.T) {
	for _, test := range []struct {
		limit int
		flags string
		want  string // row memory, head size, block cache, send buffers
		warns bool
	}{
		{0, "", "1GiB 64MiB 64MiB 256MiB", false},
		{4 << 30, "", "1GiB 64MiB 64MiB 256MiB", false},
		{8 << 30, "", "1GiB 64MiB 64MiB 256MiB", false},
		{1 << 30, "", "192MiB 32MiB 32MiB 64MiB", false},
		{512 << 20, "", "64MiB 16MiB 16MiB 32MiB", false},
		{512 << 20, "--row-memory=1GiB", "1GiB 16MiB 16MiB 32MiB", true},
		{512 << 20, "--heads=2 --block-cache=1MiB", "64MiB 32MiB 1MiB 32MiB", false},
		{128 << 20, "", "16MiB 16MiB 16MiB 16MiB", true},
	} {
		c, flags := storeConfig(t, strings.Fields(test.flags)...)
		var log bytes.Buffer
		fitStoreMemory(&c, flags, test.limit, slog.New(slog.NewTextHandler(&log, nil)))
		fitSocketMemory(&c.Gateway, test.limit, 1)
		e := c.Chat.Engine
		got := fmt.Sprint(size(e.RowMemory), size(e.HeadSize), size(e.BlockCache), size(c.Gateway.OutboxBytesMax))
		if got != test.want || strings.Contains(log.String(), "level=WARN") != test.warns {
			t.Errorf("limit %v with %q: got %s, want %s; log: %s", size(test.limit), test.flags, got, test.want, &log)
		}
	}
}

func TestHeadsGrowOnlyWithMemoryToSpare(t *testing.T) {
	for _, test := range []struct {
		limit, machine int
		flags          string
		want           int
	}{
		{0, 8 << 30, "", 4},
		{4 << 30, 8 << 30, "", 4},
		{2 << 30, 8 << 30, "", 0},
		{8 << 30, 2 << 30, "", 0},
		{0, 2 << 30, "", 0},
		{0, 0, "", 0},
		{0, 8 << 30, "--head-size=64MiB", 0},
		{0, 8 << 30, "--heads=2", 0},
		{0, 8 << 30, "--row-memory=4GiB", 0},
		{0, 8 << 30, "--head-growth=1", 1},
		{1 << 30, 8 << 30, "--head-size=8MiB --head-growth=3", 3},
	} {
		c, flags := storeConfig(t, strings.Fields(test.flags)...)
		memory := chooseMemory(0, test.limit, test.machine)
		fitStoreMemory(&c, flags, memory.bytes, slog.New(slog.DiscardHandler))
		chooseHeadGrowth(&c, flags, memory.bytes)
		if got := c.Chat.Engine.HeadGrowth; got != test.want {
			t.Errorf("%+v: got %d", test, got)
		}
	}
}

func TestOneFigureForMemory(t *testing.T) {
	for _, test := range []struct {
		given, limit, machine int
		want                  serverMemory
	}{
		{0, 0, 0, serverMemory{0, "unknown"}},
		{0, 0, 9, serverMemory{9, "machine"}},
		{0, 5, 9, serverMemory{5, "cgroup"}},
		{0, 5, 0, serverMemory{5, "cgroup"}},
		{0, 12, 9, serverMemory{9, "machine"}},
		{20, 5, 9, serverMemory{20, "--memory"}},
	} {
		if got := chooseMemory(test.given, test.limit, test.machine); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
	_, flags := storeConfig(t, "--memory=512")
	if err := checkMemoryFlag(flags); err == nil {
		t.Error("512 bytes were accepted")
	}
	_, flags = storeConfig(t, "--memory=512MiB")
	if got, err := memoryOf(flags), checkMemoryFlag(flags); got.bytes != 512<<20 || err != nil {
		t.Errorf("got %v and %v", got, err)
	}
}

func TestClusterHeadIsNotLoweredInSilence(t *testing.T) {
	for args, warns := range map[string]bool{"": true, "--head-size=32MiB": false} {
		c, flags := storeConfig(t, strings.Fields(args)...)
		new(clusterFlags).add(flags)
		if err := flags.Set("peers", "127.0.0.1:7000"); err != nil {
			t.Fatal(err)
		}
		var log bytes.Buffer
		fitStoreMemory(&c, flags, 1<<30, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), `level=WARN msg="lowered --head-size`) != warns {
			t.Errorf("with %q: %s", args, &log)
		}
	}
}

func TestGatewaysDivideOnlyScarceMemory(t *testing.T) {
	for limit, want := range map[int]size{2 << 30: 32 << 20, 4 << 30: 256 << 20} {
		var c node.Config
		if fitSocketMemory(&c.Gateway, limit, 4); size(c.Gateway.OutboxBytesMax) != want {
			t.Errorf("with %v, each of four gateways has %v for send buffers", size(limit), size(c.Gateway.OutboxBytesMax))
		}
	}
	if all := processShare(1000, 4, true) + 4*processShare(1000, 4, false); all != 1000 {
		t.Errorf("the processes share %d of 1000", all)
	}
}

func TestGatewaysTakeMemoryFromCachesAndBuffers(t *testing.T) {
	for _, test := range []struct{ total, gateways, want int }{
		{512, 0, 512}, {512, 1, 416}, {512, 4, 384}, {2048, 2, 1872}, {4096, 8, 4096}, {0, 1, 0},
	} {
		if got := besideGateways(test.total<<20, test.gateways) >> 20; got != test.want {
			t.Errorf("%+v: got %d MiB", test, got)
		}
	}
}

func TestMemoryAboveTheMachinesIsReported(t *testing.T) {
	machine := serverMemory{8 << 30, "machine"}
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	warnAboutMemoryFlag(0, machine, logger)
	warnAboutMemoryFlag(8<<30, machine, logger)
	warnAboutMemoryFlag(8<<30, serverMemory{}, logger)
	if log.Len() > 0 {
		t.Errorf("a warning about memory that may be there: %s", &log)
	}
	warnAboutMemoryFlag(16<<30, machine, logger)
	if !strings.Contains(log.String(), "memory=16GiB available=8GiB from=machine") {
		t.Errorf("got %q", &log)
	}
}

func TestSoftMemoryLimit(t *testing.T) {
	for _, test := range []struct {
		use   memoryUse
		limit int
		warns bool
	}{
		{memoryUse{needed: 40, outside: 110}, 300, false},
		{memoryUse{needed: 280, outside: 110}, 315, true},
		{memoryUse{needed: 40, outside: 600}, 45, true},
	} {
		if limit, warns := test.use.softLimit(512), test.use.nears(test.use.heapSpace(512)); limit != test.limit || warns != test.warns {
			t.Errorf("%+v: got %d and %v", test, limit, warns)
		}
	}
}
