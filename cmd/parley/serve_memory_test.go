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
		{0, "", "1GiB 64MiB 64MiB 0B", false},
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
		fitStoreMemory(&c, flags, test.limit, slog.New(slog.DiscardHandler))
		chooseHeadGrowth(&c, flags, test.limit, test.machine)
		if got := c.Chat.Engine.HeadGrowth; got != test.want {
			t.Errorf("%+v: got %d", test, got)
		}
	}
}
