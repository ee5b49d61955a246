package rivals

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/bench"
	"github.com/parleychat/parley/wire"
)

// fakeServer hands on messages in this process, but for what spoil does to those of
// each send.
type fakeServer struct {
	place
	processes
	users  []*fakeConnection
	spoil  func([]message) []message
	silent error // why it does not say what it kept
}

func (s *fakeServer) family() *processes                          { return &s.processes }
func (s *fakeServer) start(context.Context) error                 { return nil }
func (s *fakeServer) kept(context.Context, int) ([][]byte, error) { return nil, s.silent }

func (s *fakeServer) prepare(_ context.Context, n int) error {
	for user := range n {
		s.users = append(s.users, &fakeConnection{server: s, user: user, inbox: make(chan func(*news), 1000), over: make(chan struct{})})
	}
	return nil
}

func (s *fakeServer) connect(_ context.Context, user int) (connection, error) {
	return s.users[user], nil
}

type fakeConnection struct {
	server *fakeServer
	user   int
	inbox  chan func(*news)
	over   chan struct{}
}

func (c *fakeConnection) send(messages []message) error {
	for _, m := range messages {
		c.inbox <- func(n *news) { n.acknowledge(m.number) }
	}
	for _, m := range c.server.spoil(messages) {
		body := bytes.Clone(m.body)
		c.server.users[other(c.user)].inbox <- func(n *news) { n.message(body) }
	}
	return nil
}

func (c *fakeConnection) receive(n *news) error {
	select {
	case tell := <-c.inbox:
		tell(n)
		return nil
	case <-c.over:
		return io.EOF
	}
}

func (c *fakeConnection) close() error { close(c.over); return nil }

// TestFlaws has a load see what a server does wrong.
func TestFlaws(t *testing.T) {
	spoiled := false // once is enough
	once := func(spoil func([]message) []message) func([]message) []message {
		return func(m []message) []message {
			if spoiled || len(m) < 2 {
				return m
			}
			spoiled = true
			return spoil(m)
		}
	}
	for name, c := range map[string]struct {
		spoil func([]message) []message
		want  string // figure that is not 0
	}{
		"none":    {func(m []message) []message { return m }, ""},
		"lost":    {once(func(m []message) []message { return m[:len(m)-1] }), "missing"},
		"doubled": {once(func(m []message) []message { return append(m[:len(m):len(m)], m[0]) }), "repeats"},
		"swapped": {once(func(m []message) []message { return append([]message{m[1], m[0]}, m[2:]...) }), "gaps"},
	} {
		t.Run(name, func(t *testing.T) {
			spoiled = false
			s := &fakeServer{spoil: c.spoil}
			o := Options{Users: 2, InFlight: 8, Duration: 2 * time.Second, settle: 5 * time.Second} // a core may be away for a second
			if err := s.prepare(t.Context(), o.Users); err != nil {
				t.Fatal(err)
			}
			l, err := begin(t.Context(), s, o.Users, o.InFlight, false)
			if err != nil {
				t.Fatal(err)
			}
			f, err := l.measure(t.Context(), s, &o)
			if err := errors.Join(err, l.close()); err != nil {
				t.Fatal(err)
			}
			if c.want == "" && f.flaws() > 0 || c.want != "" && f[c.want] == 0 {
				t.Errorf("figures: %v", f)
			}
		})
	}
}

// TestLoss compares what was acknowledged with what was kept.
func TestLoss(t *testing.T) {
	bodies := func(numbers ...uint32) (list [][]byte) {
		for _, n := range numbers {
			b := make([]byte, bodySize)
			writeBody(b, 6, n)
			list = append(list, b)
		}
		return list
	}
	var f loss
	f.compare(6, []uint32{0, 1, 2, 3}, bodies(0, 2, 1, 1, 4))
	if f != (loss{missing: 1, doubled: 1, disordered: 1}) {
		t.Errorf("found %+v", f)
	}
	f = loss{}
	f.compare(4, []uint32{0}, bodies(0)) // of another one
	if f != (loss{missing: 1}) {
		t.Errorf("found %+v", f)
	}
}

// TestUnknown tells messages that nobody could ask for from those that are missing.
func TestUnknown(t *testing.T) {
	l := &load{talkers: []*talker{{user: 0, sent: 3, finished: 3}}}
	for silent, want := range map[error]string{
		nil:                       "3 of 3 missing",
		errors.New("who are you"): "0 of 3 missing, 3 could not be fetched (who are you)",
	} {
		if found := l.lost(t.Context(), &fakeServer{silent: silent}); found.String() != want {
			t.Errorf("found %v, want %s", found, want)
		}
	}
}

// TestVersion has a program that does not say its version take that of its package.
func TestVersion(t *testing.T) {
	r := Rival{Name: "dpkg", Program: "dpkg"}
	if version := r.version(&Options{}); !strings.HasPrefix(version, "dpkg ") {
		t.Errorf("version %q", version)
	}
}

// TestReport has every form of a report name what matters.
func TestReport(t *testing.T) {
	r := &Report{Origin: bench.ThisOrigin(t.TempDir()), Params: map[string]any{"users": 2}, Missing: []string{"paper"}, Rows: []Row{
		{Name: "parley", Promise: Synced, Figures: Figures{"msgs_per_core_s": 1000, "ratio": 1}, Killed: "0 of 7 missing"},
		{Name: "stone", Promise: Held, Figures: Figures{"msgs_per_core_s": 10, "ratio": 100, "missing": 3}, PowerCut: "7 of 7 missing"},
	}}
	for name, write := range map[string]func(io.Writer) error{"text": r.WriteText, "json": r.WriteJSON} {
		var b strings.Builder
		if err := write(&b); err != nil {
			t.Fatal(name, err)
		}
		for _, word := range []string{"parley", "stone", "memory alone"} {
			if !strings.Contains(b.String(), word) {
				t.Errorf("%s: no %q in %s", name, word, b.String())
			}
		}
	}
	for name, write := range map[string]func(io.Writer) error{"text": r.WriteText} {
		for _, busy := range []bool{true, false} {
			r.ForeignCPU = map[bool]float64{true: 50}[busy]
			var b strings.Builder
			if err := write(&b); err != nil || strings.Contains(b.String(), "are rough") != busy {
				t.Errorf("%s, busy: %v: %v\n%s", name, busy, err, b.String())
			}
		}
	}
	if words := writtenWords(Figures{}); words != "–" {
		t.Errorf("without a disk %s bytes were written", words)
	}
	if r.Failed() {
		t.Error("what others lose is no failure of Parley")
	}
	if r.Rows[0].PowerCut = "1 of 7 missing"; !r.Failed() {
		t.Error("Parley lost a message, and that is no failure")
	}
}

// TestNoPowerToCut has a comparison by someone who is not root, who can make no volume: that
// is no loss of Parley's.
func TestNoPowerToCut(t *testing.T) {
	program, err := exec.LookPath("true")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", "")
	r := Rival{Name: parley.Name, Program: program, open: func(place) server {
		return &fakeServer{spoil: func([]message) []message { return nil }}
	}}
	killed, powerCut := r.crashes(t.Context(), &Options{Users: 2, InFlight: 1, Duration: 20 * time.Millisecond, Data: t.TempDir()})
	if killed == "" || powerCut != "" {
		t.Errorf("killed: %q, power cut: %q", killed, powerCut)
	}
}

// TestOneBadRound has Parley lose a message in one round of three.
func TestOneBadRound(t *testing.T) {
	rounds := []Figures{{"missing": 0, "msgs_per_s": 1}, {"missing": 1, "msgs_per_s": 9}, {"missing": 0, "msgs_per_s": 2}}
	r := Report{Rows: []Row{parley.row(&Options{}, rounds, nil)}}
	if f := r.Rows[0].Figures; !r.Failed() || f["msgs_per_s"] != 2 {
		t.Errorf("failed: %v, with %v", r.Failed(), f)
	}
}

// TestParleyPushesTwice has its client hide nothing of that.
func TestParleyPushesTwice(t *testing.T) {
	body := make([]byte, bodySize)
	writeBody(body, 1, 0)
	c, n := &parleyConnection{}, &news{from: 1}
	for range 2 {
		if err := c.take(&wire.ServerMessage{Message: &wire.Message{Seq: 1, Number: 1, Text: string(body)}}, n); err != nil {
			t.Fatal(err)
		}
	}
	if len(n.arrived) != 2 || n.strange != nil {
		t.Errorf("arrived %v, %v", n.arrived, n.strange)
	}
}
