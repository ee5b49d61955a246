package main

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// peakMiB returns a running process's peak resident memory, or 0 if it has exited. The value
// that wait4 reports would include the memory of the test process.
func peakMiB(p *server.Process) (peak int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(rest, &peak)
	return peak >> 10
}

// A large import resumes after the server was killed, and its memory does not depend on its size.
func TestImportResumesAfterServerKill(t *testing.T) {
	testenv.SkipSlow(t)
	const replyEvery, peakMiBMax = 500, 200
	count, dir := testenv.Depth(2500, 2500, 1_000_000), t.TempDir()
	text := func(i int) string { return fmt.Sprint("message ", i, ", which is as long as a typical sentence") }
	file, err := os.Create(filepath.Join(dir, "messages.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewWriter(file)
	for i := 1; i <= count; i++ {
		var fields []string
		if i%replyEvery == 0 {
			fields = append(fields, fmt.Sprint(`"reply_to":`, i)) // the line before
		}
		_, _ = lines.WriteString(importLine([]string{"ann", "bob", "u55"}[i%3], i, text(i), fields...)) // Flush returns the error
	}
	if err := errors.Join(lines.Flush(), file.Close()); err != nil {
		t.Fatal(err)
	}
	s := server.Start(t, server.Serve(filepath.Join(dir, "data"), "--listen", server.FreeAddress(), "--disk-reserve", "1MiB",
		"--head-size", "8MiB", "--block-cache", "8MiB")) // small, so that they are full early
	a := connectAdmin(t, s.URL(), s.Data)
	group := a.group()
	run := func(name, url, want string) {
		t.Helper()
		p := &server.Process{Args: []string{"admin", "import", group, file.Name(), "--url", url, "--key", a.key, "--progress"}}
		began, peak := time.Now(), 0
		if err := p.Launch(); err != nil {
			t.Fatal(err)
		}
		for ; p.Running(); time.Sleep(20 * time.Millisecond) {
			peak = max(peak, peakMiB(p))
		}
		if out := p.Log.String(); !strings.Contains(out, want) {
			t.Fatalf("%s: status %d: %q, want %q", name, p.Status(), out[max(len(out)-500, 0):], want)
		}
		t.Logf("%s: %v, %v of CPU, %d MiB", name, time.Since(began).Round(time.Millisecond), p.CPU(), peak)
		if peak > peakMiBMax {
			t.Errorf("%s used %d MiB, want at most %d", name, peak, peakMiBMax)
		}
	}

	run("interrupted", a.through(func(n int32, w http.ResponseWriter, forward func(http.ResponseWriter)) {
		if n == 3 { // the batch is stored, but the client does not learn it
			forward(httptest.NewRecorder())
			s.Kill()
		}
		forward(w)
	}).url, "run it again")
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Logf("server at start: %d MiB", peakMiB(s))
	run("resumed", a.url, fmt.Sprintf(`{"imported":%d}`, count))
	run("repeated", a.url, fmt.Sprintf("0 stored, %d already", count))

	i := 0
	a.eachMessage(group, func(got string) {
		i++
		want := text(i)
		if i%replyEvery == 0 {
			want += ">" + text(i-1)
		}
		if got != want {
			t.Fatalf(strict.Marker+"message %d is %q, want %q", i, got, want)
		}
	})
	if i != count {
		t.Errorf("the conversation has %d messages, want %d", i, count)
	}
	peak := peakMiB(s)
	s.Kill()
	t.Logf("server: %v of CPU, %d MiB", s.CPU(), peak)
	if peak > peakMiBMax {
		t.Errorf("the server used %d MiB, want at most %d", peak, peakMiBMax)
	}
}
