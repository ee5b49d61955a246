package verify_test

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
)

type noPeers struct{}

func (noPeers) Send(string, *replica.Message) {}

// replicate makes the store a cluster of one, and adds ten rounds of talk that are only in its raft log.
func (x *sound) replicate(t *testing.T) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	disk, o := x.copy(), engine.Options{HeadSize: 1 << 20, Logger: slog.New(slog.DiscardHandler)}
	e, err := engine.Open(disk, dir, &chat.Machine{}, o)
	must(err)
	must(replica.Found(t.Context(), disk, dir, e, []string{"a"}, false, rand.Reader, func(set func(string, []byte) error) error {
		return set("key", []byte("value"))
	}))
	o.Replicated = true
	s, err := chat.Open(disk, dir, chat.Options{Engine: o})
	must(err)
	elected := make(chan *replica.Term, 1)
	g, err := replica.Open(disk, dir, s.Engine(), replica.Options{
		Address:   "a",
		Transport: noPeers{},
		Logger:    o.Logger,
		Elected:   func(term *replica.Term) { elected <- term },
	})
	must(err)
	(<-elected).Begin()
	led, err := chat.Lead(t.Context(), s, chat.Options{})
	must(err)
	must(engine.ValuesOf(s.Engine()).Set(t.Context(), engine.Value{Key: "key"}))
	x.talk(t, led, 31, 40)
	must(errors.Join(led.Close(), g.Close(), s.Close()))
	x.disk = disk
}

func TestClusterNode(t *testing.T) {
	t.Parallel()
	x := newSound(t)
	before, err := verify.Folder(x.copy(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	x.replicate(t)
	r, err := verify.Folder(x.copy(), dir, nil)
	if err != nil || len(r.Flaws) > 0 || r.Replica == nil {
		t.Fatalf("%+v, %v", r, err)
	}
	if r.Replica.Index != 1 || r.Replica.Last < 10 || r.Replica.LastTerm < 2 || r.Replica.Member == "" {
		t.Errorf("the replica is %+v", r.Replica)
	}
	if had, has := len(before.Model.Conversations[x.group].Messages), len(r.Model.Conversations[x.group].Messages); has < had+10 {
		t.Errorf(strict.Marker+"the group had %d messages and has %d; those of the raft log are missing", had, has)
	}

	flip := func(at int) func([]byte) []byte { return func(b []byte) []byte { b[at] ^= 1; return b } }
	for want, damage := range map[string]func(fs vfs.FS){
		"raft/STATE-B: corrupt": func(fs vfs.FS) {
			file(t, fs, dir+"/raft/STATE-A", flip(20))
			file(t, fs, dir+"/raft/STATE-B", flip(20))
		},
		"has no files": func(fs vfs.FS) {
			if err := fs.RemoveAll(dir + "/raft/log-1"); err != nil {
				t.Fatal(err)
			}
		},
		"raft log: ": func(fs vfs.FS) {
			for _, path := range files(t, fs, "raft/log-1", ".wal") {
				if at := strings.Index(string(read(t, fs, path)), "key"); at >= 0 {
					file(t, fs, path, flip(at))
				}
			}
		},
	} {
		fs := x.copy()
		damage(fs)
		if got := judge(fs); !strings.Contains(got, want) {
			t.Errorf("found %q, want %q", got, want)
		}
	}
}

// Each half is sound before, during and after its purge.
func TestShards(t *testing.T) {
	t.Parallel()
	x := newSound(t)
	x.replicate(t)
	whole, err := verify.Folder(x.copy(), dir, nil)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	disk, o := x.copy(), engine.Options{Replicated: true, Logger: slog.New(slog.DiscardHandler)}
	e, err := engine.Open(disk, dir, &chat.Machine{}, o)
	must(err)
	elected := make(chan *replica.Term, 1)
	g, err := replica.Open(disk, dir, e, replica.Options{
		Address: "a", Transport: noPeers{}, Logger: o.Logger, Elected: func(term *replica.Term) { elected <- term },
		ChildDir: func(parley.PartitionID) string { return "child" },
	})
	must(err)
	term, at := <-elected, parley.PartitionID(whole.Partitions/2)
	term.Begin()
	must(errors.Join(term.PrepareSplit(t.Context(), at), term.Split(t.Context(), at), g.Close(), e.Close()))

	for _, purged := range []bool{false, true} {
		conversations, users, foreign := 0, 0, uint64(0)
		for _, half := range []string{dir, "child"} {
			o.Manual = true
			if purged {
				e, err := engine.Open(disk, half, &chat.Machine{}, o)
				must(err)
				must(errors.Join(e.Settle(t.Context()), e.Close()))
			}
			r, err := verify.Folder(disk, half, nil)
			if err != nil || len(r.Flaws) > 0 || (r.Replica.From != at && r.Replica.To != at) {
				t.Fatalf("%s: %+v, %v", half, r, err)
			}
			conversations, users, foreign = conversations+len(r.Model.Conversations), users+len(r.Model.Users), foreign+r.Replica.Foreign
		}
		if conversations != len(whole.Model.Conversations) || users != len(whole.Model.Users) || purged != (foreign == 0) {
			t.Errorf("the halves have %d of %d conversations, %d of %d users, and %d foreign rows and messages",
				conversations, len(whole.Model.Conversations), users, len(whole.Model.Users), foreign)
		}
	}
}
