package livekit_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/internal/test/livekittest"
)

func expect(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		t.Fatalf("got %v, want %q", err, want)
	}
}

func TestCheckNamesEachMistake(t *testing.T) {
	media := livekittest.Start(t)
	keyFile := func(text string) string {
		path := filepath.Join(t.TempDir(), "key")
		expect(t, os.WriteFile(path, []byte(text), 0o600), "")
		return path
	}
	createsRooms := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }))
	defer createsRooms.Close()
	otherSite := httptest.NewServer(http.NotFoundHandler())
	defer otherSite.Close()
	for _, c := range []struct{ url, keyFile, want string }{
		{media.URL + "/", media.KeyFile, ""},
		{media.URL, "", "require both"},
		{strings.TrimPrefix(media.URL, "ws://"), media.KeyFile, "--livekit-url must be a URL"},
		{media.URL, keyFile("test: short"), "at least 32 characters"},
		{media.URL, keyFile("test: " + strings.Repeat("x", 32)), "refuses the key"},
		{createsRooms.URL, media.KeyFile, "room.auto_create"},
		{otherSite.URL, media.KeyFile, "status 404"},
	} {
		client, err := livekit.Open(c.url, "", c.keyFile)
		if err == nil {
			err = client.Check(t.Context())
		}
		client.Close()
		expect(t, err, c.want)
	}
}

func TestDevelopmentStartsTheProgramOnlyForACall(t *testing.T) {
	ctx, program := t.Context(), filepath.Join(t.TempDir(), "livekit-server")
	t.Setenv("PATH", filepath.Dir(program))
	client := livekit.Development(slog.New(slog.DiscardHandler))
	defer client.Close()
	expect(t, client.Ready(ctx), "make livekit")

	expect(t, os.WriteFile(program, []byte("#!/bin/sh\n"), 0o700), "")
	_, err := client.Rooms(ctx)
	expect(t, errors.Join(err, client.Check(ctx)), "")
	expect(t, client.Ready(ctx), "it has exited")

	if path := livekittest.Program(t); path != "" {
		expect(t, errors.Join(os.Remove(program), os.Symlink(path, program), client.Ready(ctx), client.CreateRoom(ctx, "room")), "")
		url, token, err := client.Ticket("room", "ann", "ann")
		expect(t, err, "")
		_, err = livekittest.Join(t, url, token)
		expect(t, err, "")
		client.Close()
		_, err = livekittest.Join(t, url, token)
		expect(t, err, "refused")
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) {
	f(b)
	return len(b), nil
}

func TestWatchReportsAutoCreate(t *testing.T) {
	var interrupted atomic.Bool
	createsRooms := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/rtc/validate" && !interrupted.Swap(true) {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Connection", "close") // net/http would repeat a request that fails on a reused connection
		_, _ = io.WriteString(w, "{}")
	}))
	defer createsRooms.Close()
	client, err := livekit.Open(createsRooms.URL, "", livekittest.Start(t).KeyFile)
	expect(t, err, "")
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var logged string
	client.Watch(ctx, slog.New(slog.NewTextHandler(writerFunc(func(line []byte) {
		logged = string(line)
		cancel()
	}), nil)))
	expect(t, errors.New(logged), "room.auto_create")
}
