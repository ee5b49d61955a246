package e2ee

import (
	"bytes"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/journal"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// partMax limits a handshake's file. The tree of the largest group is about 1 MiB.
const partMax = 16 << 20

func (w *worker) fetchLog(from uint64, welcome bool) (*wire.GroupLog, error) {
	q := &wire.GetGroupLog{Conversation: w.id[:], From: from, Welcome: welcome, Notes: w.s.notes.Load(), Annotations: true}
	return call(w.s, &wire.Request{GroupLog: q}, (*wire.ServerMessage).GetGroupLog)
}

func (w *worker) fetchPage(from, to uint64, backward bool) (*wire.Page, error) {
	q := &wire.History{Conversation: w.id[:], From: from, To: to, Backward: backward}
	return call(w.s, &wire.Request{History: q}, (*wire.ServerMessage).GetPage)
}

// fetchOriginal gives an edited message its first body, and marks it if it was deleted meanwhile.
func (w *worker) fetchOriginal(m *wire.Message) error {
	if m.EditedAt == 0 || m.Deleted {
		return nil
	}
	edits, err := call(w.s, &wire.Request{Edits: &wire.GetEdits{Conversation: w.id[:], Seq: m.Seq}}, (*wire.ServerMessage).GetEdits)
	if temporary(err) {
		return err
	}
	m.Deleted = len(edits.GetBodies()) == 0
	if !m.Deleted {
		m.Text, m.Data = edits.Bodies[0].Text, edits.Bodies[0].Data
	}
	return nil
}

// fetchMessage returns a message as it was sent, or parley.TooLate.
func (w *worker) fetchMessage(seq uint64) (*wire.Message, error) {
	page, err := w.fetchPage(seq, seq, false)
	if err != nil {
		return nil, err
	}
	for m := range messagesOf(&wire.ServerMessage{Page: page}) {
		if err := w.fetchOriginal(m); err != nil || (m.Seq == seq && !m.Deleted) {
			return m, err
		}
	}
	return nil, refuse(parley.TooLate, "message %d does not exist or was deleted", seq)
}

// fetchPart returns the bytes of a handshake's part, or nil if they are gone.
func (w *worker) fetchPart(p *wire.Part) ([]byte, error) {
	if len(p.GetMedia()) == 0 {
		return p.GetData(), nil
	}
	var data []byte
	q := &wire.Download{Conversation: w.id[:], Media: p.Media}
	ticket, err := call(w.s, &wire.Request{Download: q}, (*wire.ServerMessage).GetTicket)
	if err == nil {
		data, err = w.download(ticket.Url)
	}
	if permanent(err) {
		return nil, nil
	}
	return data, err
}

func (w *worker) download(url string) ([]byte, error) {
	ctx, cancel := w.s.transfer()
	defer cancel()
	file, err := w.s.host.Get(ctx, url)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	return readAll(file, partMax)
}

// catchUpOnce catches up, unless that was done after the running task was queued.
func (w *worker) catchUpOnce() error {
	if w.caughtUp >= w.tick {
		return nil
	}
	return w.catchUp()
}

// catchUp processes the group log and the messages in the order in which the server stored
// them. That order is the only one in which they can be decrypted.
func (w *worker) catchUp() error {
	tick := w.s.ticks.Load()
	for more := true; more; {
		from := w.state.Entry + 1
		log, err := w.fetchLog(from, !w.joined() && !w.info.Pending)
		if err != nil {
			return err
		}
		more = log.More
		if more && log.Next <= from {
			return later(0, "the group log does not advance")
		}
		if err := w.readEntries(log.Entries); err != nil {
			return err
		}
		if !more {
			if err := w.readMessages(log.Last); err != nil {
				return err
			}
		}
		err = w.update(func(c *change) error {
			c.state.Entry = max(c.state.Entry+1, log.Next) - 1
			if !more && w.joined() && log.Handshakes > c.state.Epoch.Count {
				return c.drop() // the newest handshakes are not for this user
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	w.caughtUp = tick
	return nil
}

func (w *worker) readEntries(entries []*wire.Entry) error {
	for len(entries) > 0 {
		e, n := entries[0], 1
		if err := w.readMessages(e.After); err != nil {
			return err
		}
		var err error
		if e.Handshake != nil {
			err = w.readHandshake(e)
		} else {
			for n < len(entries) && entries[n].Handshake == nil && entries[n].After == e.After {
				n++
			}
			err = w.update(func(c *change) error { return c.readAmendments(entries[:n]) })
		}
		if err != nil {
			return err
		}
		entries = entries[n:]
	}
	return nil
}

// readMessages advances the cursor to a sequence. A device without a group skips the messages,
// unless some may be its own.
func (w *worker) readMessages(to uint64) error {
	for w.state.Seq < to {
		read := w.joined()
		err := w.s.e.vault.view(w.id, func(t *txn) error {
			read = read || t.any(t.key(tableOutgoing))
			return nil
		})
		page, from := &wire.Page{}, max(w.state.Seq, w.since())+1
		if err == nil && read && from <= to {
			page, err = w.fetchPage(from, to, false)
		}
		for m := range messagesOf(&wire.ServerMessage{Page: page}) {
			if err == nil {
				err = w.fetchOriginal(m)
			}
		}
		if err == nil {
			err = w.prepareAudiences(page)
		}
		if err != nil {
			return err
		}
		end := min(page.To, to)
		if end < from {
			end = to
		}
		err = w.update(func(c *change) error {
			for m := range messagesOf(&wire.ServerMessage{Page: page}) {
				if err := c.readMessage(m); err != nil {
					return err
				}
			}
			c.state.Seq = end
			if !read {
				c.state.Unknown = c.state.Unknown.with(span(from, end))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// inEpoch reports whether a ciphertext claims to be of the current epoch.
func (w *worker) inEpoch(ciphertext []byte) bool {
	group, epoch, err := mlswire.ParsePrivateMessage(ciphertext)
	return err == nil && w.joined() && epoch == w.info.Epoch && bytes.Equal(group, w.info.Group)
}

// open decrypts a ciphertext, or returns nil if it is invalid. seq is its place among the messages.
func (c *change) open(from string, seq uint64, ciphertext []byte) (*mls.Message, error) {
	var m mls.Message
	err := c.guard(ciphertext, func() (err error) {
		m, err = c.mls.Decrypt(c.id, ciphertext)
		return err
	})
	if rejected(err) {
		// An own message that is unknown here means that the key store was rolled back, and
		// would use keys again.
		if from == c.w.s.login.Welcome.User {
			c.state.Rotate, c.expired = true, true
		}
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	c.meet(m.User, max(seq, 1))
	return &m, c.checkSender(m.User, mls.Unlisted)
}

// decrypt is open for a message, an edit or a reaction. The content is nil if it is invalid.
func (c *change) decrypt(from string, seq uint64, ciphertext []byte) (*plaintext, *wire.Content, error) {
	m, err := c.open(from, seq, ciphertext)
	if m == nil {
		return &plaintext{}, nil, err
	}
	return &plaintext{Sender: m.User[:], Content: m.Plaintext}, parseContent(m.Plaintext), err
}

// keep stores the plaintext of a message, or with a digest that of its edit or reaction.
func (c *change) keep(seq uint64, amendment []byte, p *plaintext) {
	c.put(c.key(tableMessage, seqField(seq), amendment), p)
	c.state.Top, c.kept = max(c.state.Top, seq), append(c.kept, mls.Span{From: seq, To: seq})
}

// readMessage decrypts and stores a message that has its first body.
func (c *change) readMessage(m *wire.Message) error {
	switch m.Event.GetType() {
	case wire.EventType_EVENT_ADDED, wire.EventType_EVENT_REMOVED, wire.EventType_EVENT_LEFT, wire.EventType_EVENT_JOINED:
		c.expired, c.state.Review = true, true
		c.readMembership(m)
		if !admits(m.Event) {
			c.fail(c.readLeaving(m))
		}
	case wire.EventType_EVENT_TIMER:
		c.expired = true
	}
	if m.Deleted {
		c.purge(m.Seq, m.Seq)
		c.endUnseen(span(m.Seq, m.Seq))
		for d, o := range c.outgoing() { // its receipt may not have been stored
			if m.From == c.w.s.login.Welcome.User && o.Slot == (slot{m.Stream, m.Number}) {
				c.remove(c.key(tableOutgoing, d[:]))
				c.level = journal.Checkpointed
			}
		}
		return nil
	}
	if m.Kind != wire.Kind_KIND_CIPHERTEXT || m.Seq <= c.state.Since || c.getBytes(c.key(tableMessage, seqField(m.Seq))) != nil {
		return nil
	}
	d := digestOf(m.Data)
	if c.keepOwn(d, m.Seq, m.At) {
		if c.w.landed == nil {
			c.w.landed = make(map[slot]*wire.Sent)
		}
		c.w.landed[slot{m.Stream, m.Number}] = &wire.Sent{Seq: m.Seq, At: m.At}
		return nil
	}
	if !c.w.inEpoch(m.Data) {
		c.miss(m)
		return nil
	}
	p, content, err := c.decrypt(m.From, m.Seq, m.Data)
	switch {
	case err != nil:
		return err
	case p.Sender == nil: // its key may only have been skipped
		c.miss(m)
	case content == nil || content.Type != wire.ContentType_CONTENT_MESSAGE:
		p, content = &plaintext{}, nil
	case bytes.Equal(p.Sender, c.w.s.hash[:]):
		p.Relayed = true
		if !c.predatesImport(m.At) {
			p.Audience, err = c.audience(c.w.membership.addressees(m.Seq))
		}
	default:
		c.state.Untold = true
	}
	p.At, p.Digest = m.At, d[:]
	c.keepMessage(m.Seq, p, content, false)
	return err
}

// readAmendments decrypts and stores edits, reactions, annotations and notes. Invalid ones are ignored.
func (c *change) readAmendments(entries []*wire.Entry) error {
	for _, e := range entries {
		c.state.Entry = max(c.state.Entry, e.Number)
		if e.Note {
			if err := c.readNote(e); err != nil {
				return err
			}
			continue
		}
		d := digestOf(e.Data)
		if bytes.Equal(e.Data, c.state.Amend) {
			c.state.Landed = d[:]
		}
		p, content := c.plaintext(e.Seq, d[:]) // an own one is stored already
		if p == nil && c.w.inEpoch(e.Data) {
			var err error
			p, content, err = c.decrypt(e.From, e.After, e.Data)
			if err != nil {
				return err
			}
		}
		message, original := c.plaintext(e.Seq, nil)
		if content == nil || e.Seq > c.state.Seq || (message != nil && !bytes.Equal(content.Target, message.Digest)) ||
			(e.Seq <= c.state.Since && len(content.Target) > 0) {
			continue
		}
		if isResponse(content) && p.At == 0 && bytes.Equal(p.Sender, c.w.s.hash[:]) {
			c.fail(c.addressResponse(e, p))
		}
		switch {
		case isAnnotation(content) && isUser(e.From, p.Sender):
			c.keepAnnotations(e.Seq, &wire.ArchiveAmendment{Sender: p.Sender, Digest: d[:], Content: content, At: e.At, Audience: p.Audience})
		case content.Type == wire.ContentType_CONTENT_REACTION,
			content.Type == wire.ContentType_CONTENT_EDIT && message == nil && e.Seq > c.state.Since: // its message may still come
			c.keep(e.Seq, d[:], p)
		case content.Type == wire.ContentType_CONTENT_EDIT && original != nil &&
			content.Kind == original.Kind && bytes.Equal(p.Sender, message.Sender):
			message.Edit = d[:]
			c.keep(e.Seq, d[:], p)
			c.keep(e.Seq, nil, message)
			c.endEditRequest(e.Seq)
		}
	}
	return nil
}

// readHandshake enters the next epoch, or leaves the group if it cannot.
func (w *worker) readHandshake(e *wire.Entry) error {
	h := e.Handshake
	if w.info.Pending && bytes.Equal(h.SignatureKey, w.s.key) {
		pending, err := w.pending()
		if err != nil {
			return err
		}
		if own := pending.GetHandshake(); own != nil && own.Version == h.Version && bytes.Equal(own.Group, h.Group) {
			return w.advance(func(c *change) error { return c.confirm(e) })
		}
	}
	var commit, welcome, tree []byte
	var err error
	if h.Welcome != nil {
		welcome, err = w.fetchPart(h.Welcome)
		if err == nil {
			tree, err = w.fetchPart(h.Tree)
		}
	} else if w.joined() && h.Count == w.state.Epoch.Count+1 && !bytes.Equal(h.SignatureKey, w.s.key) {
		commit, err = w.fetchPart(h.Commit)
	}
	if err != nil {
		return err
	}
	return w.advance(func(c *change) error {
		c.state.Entry = e.Number
		switch {
		case len(welcome) > 0 && len(tree) > 0:
			return c.accept(e, welcome, tree)
		case len(commit) > 0:
			return c.process(e, commit)
		}
		return c.drop()
	})
}

// advance is update for an f that may enter another epoch.
func (w *worker) advance(f func(*change) error) error {
	return w.update(func(c *change) (err error) {
		if w.joined() {
			c.before, err = c.mls.Leaves(c.id)
			if err != nil {
				return err
			}
		}
		return f(c)
	})
}

// confirm enters the epoch of this device's own handshake.
func (c *change) confirm(e *wire.Entry) error {
	changed, err := c.mls.Confirm(c.id, time.UnixMicro(e.At))
	if err != nil {
		return err
	}
	return c.enter(e, changed)
}

// accept joins by a welcome.
func (c *change) accept(e *wire.Entry, welcome, tree []byte) error {
	var changed []mls.UserHash
	err := c.guard(welcome, func() (err error) {
		changed, err = c.mls.Welcome(c.id, welcome, tree, e.Handshake.Roster, time.UnixMicro(e.At))
		return err
	})
	if rejected(err) {
		return c.drop()
	} else if err != nil {
		return err
	}
	c.rewindTo(e.After) // later messages may have been skipped while the device had no group
	return c.enter(e, changed)
}

// process applies another device's commit.
func (c *change) process(e *wire.Entry, commit []byte) error {
	var p mls.Processed
	err := c.guard(commit, func() (err error) {
		p, err = c.mls.Process(c.id, commit, e.Handshake.Roster, time.UnixMicro(e.At))
		return err
	})
	switch {
	case err != nil && !rejected(err):
		return err
	case p.Outcome == mls.Applied:
		return c.enter(e, p.Changed)
	case p.Outcome == mls.Removed:
		return c.drop()
	}
	return c.abandonGroup(e, errors.Join(err, errors.New(p.Reason)))
}

// abandonGroup marks the group of a bad handshake for replacement.
func (c *change) abandonGroup(e *wire.Entry, why error) error {
	c.w.s.login.Logger.Warn("encryption: invalid handshake; the conversation's group will be replaced",
		"conversation", c.id, "from", e.From, "err", why)
	c.state.Broken = e.Handshake.Group
	return c.drop()
}

// enter records that the module is in the epoch that a handshake starts.
func (c *change) enter(e *wire.Entry, changed []mls.UserHash) error {
	if st := &c.state; e.After > st.Since && e.Handshake.Count != st.Epoch.Count+1 { // the device has missed an epoch
		st.CheckResponses = true
	}
	h := e.Handshake
	if err := c.notify(e, changed); err != nil {
		return err
	}
	s := &c.state
	s.Entry = e.Number
	info, err := c.mls.Info(c.id)
	if err != nil {
		return err
	}
	if info.Epoch != h.Epoch || !bytes.Equal(info.Group, h.Group) || !bytes.Equal(info.Roster, h.Roster) {
		return c.abandonGroup(e, errors.New("its group, epoch or devices differ from the server's"))
	}
	// Every message of earlier epochs has been read, so what is still outgoing was never stored.
	c.removeAll(c.key(tableOutgoing))
	c.remove(c.key(tablePending))
	s.Epoch = epoch{Count: h.Count, Entry: e.Number, After: e.After, At: e.At, Incarnation: h.Incarnation}
	s.Broken, s.Amend, s.Rotate, s.Out = nil, nil, false, false
	c.rejoined()
	c.expired, c.changed = true, true
	if err := c.askAgain(); err != nil {
		return err
	}
	return c.compareLeaves(e)
}

// drop deletes the group's keys and any pending handshake.
func (c *change) drop() error {
	c.remove(c.key(tablePending))
	c.state.Epoch, c.state.Amend = epoch{}, nil
	if c.w.joined() {
		c.expired, c.changed = true, true
		c.w.schedule(0) // to join again
	}
	return c.mls.Drop(c.id)
}
