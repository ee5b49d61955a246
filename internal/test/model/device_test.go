package model

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// patience is when a test gives up on what must come.
var patience = testenv.Timeout(30 * time.Second)

// errCut says that the connection ended before an answer came.
var errCut = errors.New("the connection ended")

// errGone says that the user does not belong any more.
var errGone = errors.New("the user does not belong any more")

// device is one of a user: a connection, an outbox, and what it shows. It keeps that as
// docs/reference/protocol.md tells clients to. One goroutine uses it; another one reads its socket.
type device struct {
	user string
	id   parley.DeviceID

	conn    *client.Conn
	came    chan *wire.ServerMessage // closed with the connection
	waiting []*wire.ServerMessage    // what came while an answer was waited for
	pushes  uint64                   // that came in this session
	ended   error                    // why the connection did; to be read once came is closed
	lost    int                      // checks that told of pushes which never came
	lastID  uint32
	asked   map[uint32]*wire.Request // whose answers were not taken in yet

	// What it keeps between sessions.
	cursor  []byte
	stream  uint64
	numbers map[string]uint32         // by conversation: the last one that was taken
	hears   func(*wire.ServerMessage) // is told of each push, where somebody wants to know
	last    *wire.Send                // that was taken
	seen    []string                  // users whose presence was pushed to it
	secrets *secrets                  // what it must never receive
	shows   map[string]*held

	blocksChanged bool // since followBlocks
}

func newDevice(user string, n byte) *device {
	return &device{user: user, id: parley.DeviceID{n, 1}, numbers: map[string]uint32{}, shows: map[string]*held{}}
}

// connect opens a session.
func (d *device) connect(s *instance) error {
	token, err := s.token(d.user)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	url := s.URL()
	if s.cluster != nil {
		url = s.cluster.Nodes[int(d.id[0])%len(s.cluster.Nodes)].URL()
	}
	for {
		d.conn, err = client.Dial(ctx, "ws"+url[len("http"):]+"/ws", client.DialOptions{Token: token, DeviceID: d.id})
		if !s.mustRedial(err) {
			break
		}
		time.Sleep(100 * time.Millisecond) // until ctx ends
	}
	if err != nil {
		return err
	}
	if d.stream == 0 {
		d.stream = d.conn.Welcome().Stream
	}
	d.came, d.waiting, d.pushes, d.asked = make(chan *wire.ServerMessage, 1<<14), nil, 0, map[uint32]*wire.Request{}
	go d.read(d.conn, d.came)
	return nil
}

// read passes on what comes, until the connection ends.
func (d *device) read(conn *client.Conn, to chan<- *wire.ServerMessage) {
	defer close(to)
	for {
		all, err := conn.Read()
		if err != nil {
			d.ended = err
			return
		}
		for _, m := range all {
			own := &wire.ServerMessage{}
			if b, err := m.MarshalVT(); err != nil || own.UnmarshalVT(b) != nil { // what was read is borrowed, its texts too
				panic("a message that was read cannot be written")
			}
			to <- own
		}
	}
}

// cut ends the session without a word. What has come is left unread; it is returned.
func (d *device) cut() []*wire.ServerMessage {
	if d.conn == nil {
		return nil
	}
	left := slices.Concat(d.waiting, d.drain())
	d.conn, d.waiting = nil, nil
	return left
}

// drain closes the connection, waits until its reader has ended, and returns what it has read.
func (d *device) drain() (left []*wire.ServerMessage) {
	_ = d.conn.Close()
	for m := range d.came {
		left = append(left, m)
	}
	return left
}

// begin sends requests, and returns their ids.
func (d *device) begin(requests ...*wire.Request) ([]uint32, error) {
	var ids []uint32
	for _, q := range requests {
		d.lastID++
		q.Id = d.lastID
		d.asked[q.Id] = q
		ids = append(ids, q.Id)
	}
	for batch := range slices.Chunk(requests, 100) {
		if err := d.conn.Write(batch...); err != nil {
			d.waiting = append(d.waiting, d.drain()...)
			return nil, fmt.Errorf("%w: %w, after %w", errCut, err, d.ended)
		}
	}
	return ids, nil
}

// answers waits for those of some requests. All that comes is taken in later, in its order,
// the answers too.
func (d *device) answers(ids []uint32) ([]*wire.ServerMessage, error) {
	all := make([]*wire.ServerMessage, len(ids))
	missing := len(ids)
	find := func(m *wire.ServerMessage) {
		if i := slices.Index(ids, m.ReplyTo); m.ReplyTo != 0 && i >= 0 {
			all[i] = m
			missing--
		}
	}
	for _, m := range d.waiting {
		find(m)
	}
	for timeout := time.After(patience); missing > 0; {
		select {
		case m, open := <-d.came:
			if !open {
				return all, fmt.Errorf("%w: %w", errCut, d.ended)
			}
			find(m)
			d.waiting = append(d.waiting, m)
		case <-timeout:
			return all, fmt.Errorf("%s: no answer within %v", d.user, patience)
		}
	}
	return all, nil
}

// ask sends requests and waits for their answers.
func (d *device) ask(requests ...*wire.Request) ([]*wire.ServerMessage, error) {
	ids, err := d.begin(requests...)
	if err != nil {
		return nil, err
	}
	return d.answers(ids)
}

// askOne asks for one thing, which must not be refused.
func (d *device) askOne(q *wire.Request) (*wire.ServerMessage, error) {
	all, err := d.ask(q)
	if err != nil {
		return nil, err
	}
	if all[0].Error.GetCode() == uint32(parley.NotMember) {
		return nil, errGone
	}
	if all[0].Error != nil {
		return nil, fmt.Errorf("%s: %s was refused: %s", d.user, text(q), text(all[0]))
	}
	return all[0], nil
}

// takeIn takes in the first n of the messages that wait.
func (d *device) takeIn(n int) error {
	for ; n > 0; n-- {
		m := d.waiting[0]
		d.waiting = d.waiting[1:]
		if err := d.take(m); err != nil {
			return err
		}
	}
	return nil
}

// listen takes in what has come. If there is nothing it waits a little.
func (d *device) listen(atMost time.Duration) error {
	for timeout := time.After(atMost); ; {
		if err := d.takeIn(len(d.waiting)); err != nil {
			return err
		}
		if err := d.followBlocks(); err != nil {
			return err
		}
		if len(d.waiting) > 0 {
			continue
		}
		if len(d.came) > 0 {
			timeout = nil // take what there is, and no more
		} else if timeout == nil {
			return nil
		}
		select {
		case m, open := <-d.came:
			if !open {
				return fmt.Errorf("%w: %w", errCut, d.ended)
			}
			d.waiting = append(d.waiting, m)
		case <-timeout:
			return nil
		}
	}
}

// take brings a push, or an answer, into what the device shows.
func (d *device) take(m *wire.ServerMessage) error {
	if d.hears != nil {
		d.hears(m)
	}
	if err := d.secrets.check(d.user, d.asked[m.ReplyTo], m); err != nil {
		return err
	}
	if m.ReplyTo != 0 {
		q := d.asked[m.ReplyTo]
		if q == nil {
			return fmt.Errorf("%s: an answer to nothing: %s", d.user, text(m))
		}
		delete(d.asked, m.ReplyTo)
		return d.answered(q, m)
	}
	for _, x := range m.GetPresences().GetPresences() {
		if !x.Hidden && x.User != "" { // the user was erased while the hint was being made
			d.seen = append(d.seen, x.User)
		}
	}
	if m.Message != nil || m.Amendment != nil || m.Marks != nil || m.Expired != nil || m.State != nil {
		d.pushes++
	}
	switch {
	case m.Message != nil:
		return d.message(m.Message)
	case m.Amendment != nil:
		if h := d.shows[string(m.Amendment.Conversation)]; h != nil {
			if err := h.checkAnonymous(m.Amendment); err != nil {
				return err
			}
			h.amend(m.Amendment, d.user)
		}
	case m.Marks != nil:
		if h := d.shows[string(m.Marks.Conversation)]; h != nil && m.Marks.Version >= h.state.Version {
			h.mark(m.Marks)
		}
	case m.Expired != nil:
		return d.expired(m.Expired)
	case m.State != nil:
		return d.state(m.State, false)
	case m.Check != nil && m.Check.Pushes > d.pushes:
		d.pushes = m.Check.Pushes
		d.lost++
		return d.sync()
	}
	return nil
}

// answered takes in what an answer says of what the device shows.
func (d *device) answered(q *wire.Request, got *wire.ServerMessage) error {
	switch {
	case got.Sent != nil && q.Send != nil:
		return d.sent(q.Send, got.Sent)
	case q.Acknowledge != nil: // where one mark was refused, the others hold
		for _, m := range q.Acknowledge.Marks {
			h := d.shows[string(m.Conversation)]
			if h == nil || m.Thread != 0 {
				continue
			}
			h.read = max(h.read, min(m.Read, h.state.Last))
			if !h.lacks() {
				h.acknowledged(h.read, d.user)
			} else if err := d.stands(h); err != nil {
				return err
			}
		}
	case got.State != nil:
		return d.state(got.State, false)
	}
	return nil
}

// expired deletes messages that have disappeared.
func (d *device) expired(m *wire.Expired) error {
	h := d.shows[string(m.Conversation)]
	if h == nil {
		return nil
	}
	unread := false
	for _, r := range m.Ranges {
		for seq := r.From; seq <= r.To; seq++ {
			h.dropPin(seq)
		}
		h.lose(r)
		unread = unread || r.To > h.state.Read
	}
	if unread {
		return d.stands(h)
	}
	return nil
}

// stands asks how a conversation stands now.
func (d *device) stands(h *held) error {
	s, err := d.askOne(&wire.Request{State: &wire.GetState{Conversation: h.state.Conversation}})
	if err != nil {
		return d.unlessGone(h, err)
	}
	return d.state(s.State, true) // marks on their way are older than it, and it has those of a peer alone
}

// sync asks what has changed, from the cursor that the device keeps.
func (d *device) sync() error {
	listed := map[string]bool{}
	for {
		m, err := d.askOne(&wire.Request{Sync: &wire.Sync{Cursor: d.cursor, Limit: 3}})
		if err != nil {
			return err
		}
		for _, s := range m.SyncPage.States {
			listed[string(s.Conversation)] = true
			if err := d.state(s, true); err != nil {
				return err
			}
		}
		d.cursor = m.SyncPage.Cursor
		if m.SyncPage.More {
			continue
		}
		if m.SyncPage.Authoritative {
			maps.DeleteFunc(d.shows, func(id string, _ *held) bool { return !listed[id] })
		}
		return nil
	}
}

// state puts a state in place of the one that is shown, unless it is older, and reads what
// the device does not hold yet.
func (d *device) state(s *wire.State, synced bool) error {
	h := d.shows[string(s.Conversation)]
	if h != nil && s.Version < h.state.Version && (!s.Deleted || s.Version > 0) {
		return nil
	}
	if s.Left {
		delete(d.shows, string(s.Conversation))
		return nil
	}
	if h == nil {
		h = &held{amended: s.Amended, blocks: d.blocks}
		d.shows[string(s.Conversation)] = h
	}
	h.outdated = h.outdated || synced || h.state == nil || h.state.Peer.GetUser() != s.Peer.GetUser()
	d.blocksChanged = d.blocksChanged || h.state.GetBlocked() != s.Blocked
	h.state = s
	err := d.fill(h, s.Last)
	if err == nil {
		err = d.catchUp(h)
	}
	if err == nil {
		h.acknowledged(h.read, d.user) // it may be older than what the device has said
	}
	return d.unlessGone(h, err)
}

// unlessGone drops a conversation from which the user was removed before he could read on.
func (d *device) unlessGone(h *held, err error) error {
	if !errors.Is(err, errGone) {
		return err
	}
	delete(d.shows, string(h.state.Conversation))
	return nil
}

// fill reads the messages up to a sequence that the device does not hold.
func (d *device) fill(h *held, to uint64) error {
	for uint64(len(h.items)) < to {
		q := &wire.History{Conversation: h.state.Conversation, From: uint64(len(h.items)) + 1, To: to}
		m, err := d.askOne(&wire.Request{History: q})
		if err != nil {
			return err
		}
		if m.Page.To < m.Page.From {
			return fmt.Errorf("%s: an empty page for %s", d.user, text(q))
		}
		for _, i := range apart(m.Page.Items) {
			h.next(i, d.user)
		}
	}
	return nil
}

// catchUp asks what was changed about messages since the device last knew.
func (d *device) catchUp(h *held) error {
	if h.state.Amended <= h.amended || len(h.items) == 0 {
		return nil
	}
	asOf := h.state.Amended // not as of the answer: what is on its way meanwhile may have been changed, too
	for from := uint64(1); from <= uint64(len(h.items)); {
		q := &wire.GetAmendments{Conversation: h.state.Conversation, From: from, To: uint64(len(h.items)), Since: h.amended}
		m, err := d.askOne(&wire.Request{Amendments: q})
		if err != nil {
			return err
		}
		if d.hears != nil {
			d.hears(m)
		}
		a := m.Amendments
		for _, x := range a.Amendments {
			h.amend(x, d.user)
		}
		for _, r := range a.Hidden {
			h.lose(r)
		}
		if a.To < from {
			return fmt.Errorf("%s: an empty stretch for %s", d.user, text(q))
		}
		from = a.To + 1
	}
	h.amended = asOf
	return nil
}

// message takes in one that was pushed, behind those before it.
func (d *device) message(m *wire.Message) error {
	h := d.shows[string(m.Conversation)]
	if h == nil || m.Seq <= uint64(len(h.items)) {
		return nil // a state comes with every new conversation
	}
	conversation := m.Conversation
	until := m.Seq - 1
	if m.Ordinal == 0 && m.Kind != wire.Kind_KIND_SYSTEM && h.lacks() {
		until = m.Seq // a receipt does not say it, and it can not be counted
	}
	if err := d.fill(h, until); err != nil {
		return d.unlessGone(h, err)
	}
	if m.Seq == uint64(len(h.items))+1 { // else the page had it
		h.next(&wire.Item{Message: m}, d.user)
	}
	if m.Event.GetType() != wire.EventType_EVENT_DESCRIBED {
		return nil
	}
	s, err := d.askOne(&wire.Request{State: &wire.GetState{Conversation: conversation}}) // the event does not say how
	if err != nil {
		return d.unlessGone(h, err)
	}
	return d.state(s.State, false)
}

// sent shows a message of the device's own once it has its sequence.
func (d *device) sent(q *wire.Send, s *wire.Sent) error {
	if s.Version == 0 {
		return nil // it came long ago
	}
	m := &wire.Message{Conversation: q.Conversation, Seq: s.Seq, Version: s.Version, From: d.user, Kind: q.Kind, At: s.At, Text: q.Text, Data: q.Data,
		ReplyTo: q.ReplyTo, Forwarded: q.Forwarded, Mentions: q.Mentions, Media: q.Media, Metadata: q.Metadata}
	m.Card, m.MentionsEveryone, m.Markdown = q.Card, q.MentionsEveryone, q.Markdown
	m.Thread, m.ThreadOnly = q.Thread, q.ThreadOnly
	return d.message(m)
}
