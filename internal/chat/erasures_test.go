package chat

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// erased is the list of erasures, as backups take it along.
func (w *world) erased() (all []parley.Erasure) {
	w.t.Helper()
	names, err := w.fs.List(w.fs.PathJoin(w.dir, parley.ErasuresFolder))
	w.check(err)
	for _, name := range names {
		e, err := parley.ParseErasure(name)
		w.check(err)
		all = append(all, e)
	}
	return all
}

// bodies are what somebody reads of a conversation; a deleted message has none.
func (w *world) bodies(u Login, c parley.ConversationID) (all []string) {
	for _, i := range w.history(u, c) {
		if i.Message.Kind.BySender() {
			all = append(all, string(i.Message.Body))
		}
	}
	return all
}

// A store goes back to a moment before two users were erased, one of them with his messages. They
// go again with what they had deleted, and nobody else does.
func TestEraseAgain(t *testing.T) {
	w := open(t, Options{})
	ann, bob, eve := w.user("ann"), w.user("bob"), w.user("eve")
	group, direct := w.group(ann, bob, eve), w.direct(ann, bob)
	hidden := w.say(bob, group, "hidden from himself").Seq
	w.mark(bob, group, hidden, hidden)
	w.check(w.Hide(t.Context(), bob.Identity, group, parley.SeqRange{From: hidden, To: hidden}))
	w.say(bob, direct, "to ann alone")
	w.check(w.Block(t.Context(), bob.Identity, ann.User, true))
	regretted := w.say(eve, group, "regretted")
	w.say(eve, group, "stays")
	w.say(ann, group, "of ann")
	w.check(w.Close())
	past := open(t, Options{})
	w.check(past.Close())
	past.fs = vfs.NewMem()
	if ok, err := vfs.Clone(w.fs, past.fs, "data", "data"); !ok || err != nil {
		t.Fatal(ok, err)
	}
	w.start()
	w.check(w.Erase(t.Context(), eve.Identity, false))
	want(t, w.Admits(eve.Identity, parley.DeviceID{}), parley.Revoked) // whose gateway was away meanwhile
	w.check(w.Erase(t.Context(), bob.Identity, false))                 // which was not all that was wanted
	w.check(w.Erase(t.Context(), bob.Identity, true))

	list := w.erased()
	deletion := engine.Command{Partition: w.engine.Partition(eve.Tenant, group), Kind: rules.KindDelete, Version: rules.CommandVersion, Body: rules.AppendTarget(nil,
		&rules.Target{Conversation: group, Actor: eve.User, Seq: regretted.Seq, Author: eve.User, At: regretted.At.UnixMicro(), Kind: parley.KindText})}
	of := func(c engine.Command, u Login) *engine.Command {
		c.Body = append([]byte{}, c.Body...)
		copy(c.Body[16:], u.User[:])
		return &c
	}
	if by := DeletedBy(list); !by(&deletion) || !by(of(deletion, bob)) || by(of(deletion, ann)) || by(&engine.Command{Kind: rules.KindErase, Version: rules.CommandVersion, Body: eve.User[:]}) {
		t.Error("deletions are not told from others")
	}
	past.start()
	for range 2 { // the second time there is nothing to do
		w.check(past.EraseAgain(t.Context(), list, []engine.Command{deletion}))
		past.restart()
	}
	for subject, there := range map[string]bool{"ann": true, "bob": false, "eve": false} {
		if _, ok := past.User(parley.DefaultTenant, subject); ok != there {
			t.Errorf("%s is there: %v", subject, ok)
		}
	}
	if got := past.bodies(ann, group); !slices.Equal(got, []string{"", "", "stays", "of ann"}) {
		t.Errorf("group: %q", got)
	}
	if got := past.bodies(ann, direct); !slices.Equal(got, []string{""}) {
		t.Errorf("direct: %q", got)
	}
	if members, err := past.Members(t.Context(), ann.Identity, group); err != nil || len(members) != 1 {
		t.Errorf("members are %+v, %v", members, err)
	}
}

// Who is erased has left the disk in time: his name and the subject with which he logged in, also
// where little is written.
func TestErasedLeaveTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := open(t, Options{Engine: engine.Options{Now: time.Now, EraseWithin: 4 * time.Hour}})
		named := func(subject string) (u Login, name string) {
			u = w.user(subject)
			name = "the name of " + u.User.String()
			_, err := w.SetProfile(t.Context(), u.Identity, ProfileChange{Name: &name})
			w.check(err)
			w.flush()
			return u, name
		}
		_, stays := named("ann of the north")
		bob, bobsName := named("bob of the south")
		w.restart()
		eve, evesName := named("eve of the east")
		w.check(w.Erase(t.Context(), bob.Identity, false))
		w.check(w.Erase(t.Context(), eve.Identity, false))
		w.restart()
		time.Sleep(4 * time.Hour)
		for _, part := range []string{"bob of the south", bobsName, "eve of the east", evesName} {
			if found := w.filesWith("data", part); found != nil {
				t.Errorf("%v have %q", found, part)
			}
		}
		if w.filesWith("data", stays) == nil {
			t.Error("who was not erased is gone")
		}
	})
}

// filesWith are the files below a folder that have some bytes.
func (w *world) filesWith(dir, part string) (found []string) {
	w.t.Helper()
	names, err := w.fs.List(dir)
	w.check(err)
	for _, name := range names {
		path := w.fs.PathJoin(dir, name)
		info, err := w.fs.Stat(path)
		w.check(err)
		if info.IsDir() {
			found = append(found, w.filesWith(path, part)...)
			continue
		}
		f, err := w.fs.Open(path)
		w.check(err)
		b, err := io.ReadAll(f)
		w.check(errors.Join(err, f.Close()))
		if bytes.Contains(b, []byte(part)) {
			found = append(found, path)
		}
	}
	return found
}
