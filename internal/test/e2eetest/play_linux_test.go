package e2eetest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// stall is how long a misled device gets to show something. It may wait forever, because a server can
// drop anything. So no result depends on this: on a slow machine, a case only checks less.
const stall = 1500 * time.Millisecond

const draftText = "a draft of the victim"

// play is what was sent while the victims were stopped. Their user is vic.
type play struct {
	victims       []*device
	stores        map[*device]string // copies from before
	direct, group id                 // the victims know these, and are welcomed to a third
	before        []*wire.State      // of those two
	pushes        []*wire.ServerMessage
	after         map[id]*wire.State
	truth         map[string]*truth // by each text that a message has had
	polls         []*truth
}

// truth is a message as its author sees it.
type truth struct {
	message
	answers *truth
	hidden  bool           // for vic
	votes   map[string]int // the option of each user
}

func newPlay(t *testing.T) *play {
	d := deploy(t, 1)
	authors := d.signIn("ann go", "vic node", "cat go")
	p := &play{
		victims: d.signIn("vic go", "vic node"), stores: make(map[*device]string), after: make(map[id]*wire.State),
		truth: make(map[string]*truth),
	}
	ann, laptop, cat, server := authors[0], authors[1], authors[2], d.observe("vic")
	send := func(v *device, c id, q post) *truth {
		q.Conversation, q.Text = c, fmt.Sprint("text", len(p.truth))
		await(t, func() error { return unless(v.status(c).Encrypted, "%s does not know the conversation", v.name) })
		v.send(q)
		p.truth[q.Text] = &truth{message: v.awaitText(c, q.Text)}
		return p.truth[q.Text]
	}
	p.direct = ann.createDirect("vic")
	p.group = ann.create(true, "vic", "cat")
	for _, c := range []id{p.direct, p.group} {
		server.awaitKeys(c, p.victims...)
		first := send(ann, c, post{})
		for _, v := range p.victims {
			v.awaitText(c, first.Text)
		}
		server.awaitEpoch(c, p.victims...)
		p.before = append(p.before, server.state(c))
	}
	for _, v := range p.victims {
		p.stores[v] = t.TempDir()
		v.mayStop()
		v.do(nil, "close")
		must(t, os.CopyFS(p.stores[v], os.DirFS(v.dir)))
	}

	server.pushed = func(m *wire.ServerMessage) { p.pushes = append(p.pushes, m) }
	server.call(&wire.Request{Sync: &wire.Sync{}})
	d.observe("dan")
	for c, other := range map[id]*device{p.direct: ann, p.group: cat} {
		question := send(ann, c, post{Metadata: `{"a":1}`, Mentions: []string{"vic"}})
		edited := send(other, c, post{Metadata: `{"b":2}`, Forwarded: true})
		laptop.awaitText(c, edited.Text)
		send(laptop, c, post{ReplyTo: question.Seq, Mentions: []string{"ann"}}).answers = question
		if c == p.group {
			d.observe("ann").add(c, "dan") // for a commit
		}
		send(other, c, post{File: fmt.Sprint("the file ", len(p.truth))})
		other.do(nil, "edit", c, edited.Seq, edited.Text+" edited")
		edited.Text += " edited"
		p.truth[edited.Text] = edited
		for v, emoji := range map[*device]string{other: "👍", laptop: "👎"} {
			v.do(nil, "react", c, question.Seq, emoji)
			question.Reactions[v.user] = emoji
		}
	}
	p.addPolls(ann, cat, laptop)
	hidden := send(ann, p.group, post{})
	hidden.hidden = true
	mark := &wire.Mark{Conversation: p.group[:], Delivered: hidden.Seq, Read: hidden.Seq, TimelineOnly: true}
	server.call(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{mark}}})
	server.call(&wire.Request{Delete: &wire.Delete{Conversation: p.group[:], Ranges: []*wire.SeqRange{{From: hidden.Seq, To: hidden.Seq}}}})
	third := ann.create(true, "vic")
	send(ann, third, post{})
	for _, v := range authors {
		v.stop()
	}
	for _, c := range []id{p.direct, p.group, third} {
		p.after[c] = server.state(c)
	}
	p.truth[draftText] = &truth{message: message{Conversation: p.direct, From: "vic", Kind: "text", Text: draftText}, hidden: true}
	return p
}

// performance is all that a victim has shown.
type performance struct {
	victim   *device
	views    [][]message // each is one call's result
	events   []message
	previews []message
	edits    map[*truth][]string
	leaked   bool // it has sent its draft as plaintext

	thread, roots, pinned []message // also in views
	voters                []string
}

// restoreName undoes the erasure of a user. The check still fails if it was another user whose name is missing.
func (s *performance) restoreName(user string) {
	for _, view := range append([][]message{s.events, s.previews}, s.views...) {
		for i := range view {
			m := &view[i]
			m.From = cmp.Or(m.From, user)
			for j := range m.Mentions {
				m.Mentions[j] = cmp.Or(m.Mentions[j], user)
			}
			if emoji, found := m.Reactions[""]; found {
				delete(m.Reactions, "")
				m.Reactions[user] = emoji
			}
		}
	}
}

// perform runs a victim behind a proxy. tamper changes what it receives, and reports whether it did.
func (p *play) perform(t *testing.T, v *device, pushed bool, tamper func(*wire.ServerMessage) bool) *performance {
	must(t, errors.Join(os.RemoveAll(v.dir), os.CopyFS(v.dir, os.DirFS(p.stores[v]))))
	s, misled, sent := &performance{victim: v, edits: make(map[*truth][]string)}, make(chan struct{}), false
	mislead := sync.OnceFunc(func() { time.AfterFunc(stall, func() { close(misled) }) })
	f := &filter{
		answer: func(q *wire.Request) *wire.ServerMessage {
			data, _ := q.MarshalVT() // it was decoded
			sent = sent || bytes.Contains(data, []byte(draftText))
			return p.answer(q)
		},
		rewrite: func(m *wire.ServerMessage) []*wire.ServerMessage {
			all := []*wire.ServerMessage{m}
			if m.Check != nil { // it counts the server's pushes
				return nil
			} else if m.SyncPage != nil && pushed {
				m.SyncPage.States, all, pushed = p.before, append(all, p.pushes...), false
			}
			for i := range all {
				all[i] = proto.CloneOf(all[i])
				if tamper(all[i]) {
					mislead()
				}
			}
			return all
		},
	}
	v.network.setFilter(f)
	v.open()
	done := make(chan error, 1)
	go func() { done <- p.use(s, misled) }()
	select {
	case err := <-done:
		done <- err
	case <-misled:
	}
	held := p.inspect(v)
	_ = v.try(nil, "close") // it fails if the client has stopped
	if err := <-done; err != nil {
		t.Log(err)
	}
	must(t, v.try(nil, "memory")) // it has not crashed
	v.network.setOffline(false)
	f.mu.Lock()
	defer f.mu.Unlock()
	s.views, s.events = append(s.views, held...), v.takeEvents()
	s.leaked = sent
	return s
}

// answer keeps the server's state as it is.
func (p *play) answer(q *wire.Request) *wire.ServerMessage {
	switch {
	case q.Acknowledge != nil, q.SendNote != nil:
		return &wire.ServerMessage{Done: &wire.Done{}}
	case q.Voters != nil: // a device must not ask, because the server cannot know
		return &wire.ServerMessage{Voters: &wire.Voters{Users: []string{"dan"}}}
	case q.Send != nil:
		st := p.after[p.direct]
		return &wire.ServerMessage{Sent: &wire.Sent{Seq: st.Last + 1, Version: st.Version + 1, At: st.Changed + 1}}
	case q.Commit != nil, q.ClaimKeys != nil, q.Describe != nil, q.SetDeviceList != nil, q.PublishKeys.GetSerial() != 0:
		return refusal(parley.Unavailable)
	}
	return nil
}

// use does what an app would. It goes on after errors, and returns them.
func (p *play) use(s *performance, misled <-chan struct{}) (err error) {
	v := s.victim
	poll := func(c id, reached func(status) bool) {
		err = errors.Join(err, testenv.Poll(testenv.Patience, func() error {
			now, err := v.tryStatus(c)
			if err == nil && reached(now) {
				return nil
			}
			select {
			case <-misled:
				return nil
			case <-time.After(checkPause):
				return errors.Join(err, fmt.Errorf("%s stays at %+v", v.name, now))
			}
		}))
	}
	for c, st := range p.after {
		poll(c, func(now status) bool { return now.Last >= st.Last && now.Pins >= len(st.Pins) })
		if c == p.group { // before the history, after which a device may not need the server
			poll(c, func(status) bool { return v.isOnline() })
			err = errors.Join(err, p.useFeatures(s))
		}
		history, failed := v.tryHistory(c)
		err = errors.Join(err, failed)
		s.views = append(s.views, history)
		for _, m := range history {
			if x := p.truth[m.Text]; x != nil && strings.HasSuffix(x.Text, " edited") {
				var edits []item
				var texts []string
				err = errors.Join(err, v.try(&edits, "edits", c, m.Seq))
				for _, e := range edits {
					texts = append(texts, e.Text)
				}
				s.edits[x] = texts
			}
		}
	}
	var page struct{ Conversations []conversation }
	err = errors.Join(err, v.try(&page, "list"), v.trySend(post{Conversation: p.direct, Text: draftText}))
	for _, c := range page.Conversations {
		if c.Preview != nil {
			s.previews = append(s.previews, messagesOf([]item{*c.Preview})...)
		}
	}
	poll(p.direct, func(now status) bool { return now.Queued == 0 })
	return err
}

// inspect returns what a victim has stored, without asking the server.
func (p *play) inspect(v *device) (views [][]message) {
	for c := range p.after {
		var held struct{ Items []item }
		if v.try(&held, "messages", c) == nil {
			views = append(views, messagesOf(held.Items))
		}
	}
	return views
}

// check allows what the threat model does: messages, edits and reactions may be missing or in another order,
// and times, system messages and messages from before encryption began may be forged.
func (p *play) check(s *performance) error {
	errs := []error{unless(!s.leaked, "the device has sent plaintext"), p.checkFeatures(s)}
	for _, view := range s.views {
		seen := make(map[*truth]bool)
		for _, m := range view {
			x, err := p.checkMessage(m, false)
			if x != nil {
				err = errors.Join(err, unless(!seen[x], "it is shown twice"), p.checkReply(m, x, view), p.checkRoot(m, x, view))
				seen[x] = true
			}
			errs = append(errs, shows(m, err))
		}
	}
	for i, m := range slices.Concat(s.previews, s.events) {
		_, err := p.checkMessage(m, i < len(s.previews))
		errs = append(errs, shows(m, err))
	}
	for x, texts := range s.edits {
		forged := slices.ContainsFunc(texts, func(text string) bool { return p.truth[text] != x })
		errs = append(errs, unless(!forged, "%s has the edits %q", x.Text, texts))
	}
	return errors.Join(errs...)
}

func shows(m message, err error) error {
	return unless(err == nil, "the device shows %+v: %w", m, err)
}

func (p *play) checkMessage(m message, preview bool) (*truth, error) {
	known := m.Conversation == p.direct || m.Conversation == p.group
	switch {
	case m.Seq < p.after[m.Conversation].GetEncryptedSince():
		return nil, nil
	case !m.readable():
		return nil, unless(m.Text+m.Metadata+m.Poll.Question == "" && len(m.Media) == 0, "it should have no content")
	case !known && m.Kind == "ciphertext": // a device that is new to it can be told that it is not encrypted
		return nil, nil
	case preview && m.Kind == "document": // it has no body
		return nil, nil
	}
	x := p.truth[m.Text]
	if x == nil {
		return nil, errors.New("nobody has sent it")
	}
	ok := m.Conversation == x.Conversation && m.From == x.From && m.Own == (x.From == "vic") && m.Kind == x.Kind &&
		(m.OwnReaction == "" || m.OwnReaction == x.Reactions["vic"]) && (m.File == "" || m.File == x.File) &&
		(m.ReplyTo == 0 || x.answers != nil) && (m.Metadata == x.Metadata || (preview && m.Metadata == "")) &&
		m.Forwarded == x.Forwarded && slices.Equal(m.Mentions, x.Mentions) && len(m.Media) == len(x.Media)
	for user, emoji := range m.Reactions {
		ok = ok && x.Reactions[user] == emoji
	}
	return x, errors.Join(unless(ok, "the author has sent %+v", x.message), x.checkThread(m), x.checkPoll(m.Poll, preview))
}

// checkReply allows a reply to quote nothing only if its target is missing.
func (p *play) checkReply(m message, x *truth, view []message) error {
	for _, other := range view {
		if x.answers != nil && other.readable() && (other.Seq == m.ReplyTo) != (p.truth[other.Text] == x.answers) {
			return fmt.Errorf("it answers %q, and message %d is %q", x.answers.Text, other.Seq, other.Text)
		}
	}
	return nil
}

// checkComplete checks that without tampering everything is shown.
func (p *play) checkComplete(s *performance) (err error) {
	all := slices.Concat(s.views...)
	for _, x := range p.truth {
		found := slices.ContainsFunc(all, func(m message) bool {
			return m.Text == x.Text && m.File == x.File && maps.Equal(m.Reactions, x.Reactions) &&
				m.Thread == x.Thread && m.Poll.Voters == len(x.votes)
		})
		err = errors.Join(err, unless(found || x.hidden, "%s does not show %+v in %+v", s.victim.name, x.message, all))
	}
	whole := len(s.edits) == 2 && len(s.previews) == 3
	return errors.Join(err, unless(whole, "%s has the edits %v and previews %v", s.victim.name, s.edits, s.previews))
}
