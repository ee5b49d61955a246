package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// amended is what clients know of a message that one of them changed.
type amended struct {
	author  int
	bodies  []string         // one of which it has: the newest acknowledged, and what was asked for since
	emojis  map[int][]string // of each user, likewise
	dying   bool             // somebody asked for its deletion
	deleted bool             // and was told that it is done
}

// amendment is what is known of a message that stands.
func (r *room) amendment(author int, d *sent) *amended {
	a := r.amended[d.seq]
	if a == nil {
		a = &amended{author: author, bodies: []string{d.body}, emojis: make(map[int][]string)}
		r.amended[d.seq] = a
	}
	return a
}

// amend has a member change a message: his own, or by an emoji anybody's.
func (w *world) amend(ctx context.Context, s *chat.Service, r *room) error {
	author := r.members[w.rng.IntN(len(r.members))]
	d := w.drawSent(r, author)
	if d == nil {
		return nil
	}
	a, by := r.amendment(author, d), w.users[author]
	switch k := w.rng.IntN(10); {
	case k < 4:
		body := fmt.Sprint("edited ", w.rng.IntN(1000))
		a.bodies = append(a.bodies, body)
		err := s.Edit(ctx, by, r.id, d.seq, []byte(body))
		return w.changed(r, a, err, func() { a.bodies = []string{body} })
	case k < 6:
		a.dying = true
		err := s.Delete(ctx, by, r.id, d.seq)
		if k == 5 { // the operator deletes what the author could not, or deletes it again
			err = s.DeleteAny(ctx, by.Tenant, r.id, d.seq)
		}
		return w.changed(r, a, err, func() { a.deleted = true })
	}
	u, emoji := w.drawReader(r), []string{"", "👍", "🎉"}[w.rng.IntN(3)]
	if len(a.emojis[u]) == 0 {
		a.emojis[u] = []string{""}
	}
	a.emojis[u] = append(a.emojis[u], emoji)
	err := s.React(ctx, w.users[u], r.id, d.seq, emoji)
	return w.changed(r, a, err, func() { a.emojis[u] = []string{emoji} })
}

// drawSent draws a message of a user that was acknowledged, nil if there is none.
func (w *world) drawSent(r *room, u int) *sent {
	w.mu.Lock()
	defer w.mu.Unlock()
	box := r.boxes[u]
	if box == nil || len(box.drafts) == 0 {
		return nil
	}
	if d := box.drafts[w.rng.IntN(len(box.drafts))]; d.seq > 0 {
		return &d
	}
	return nil
}

// changed takes note of a change that was acknowledged. It forgives what can be refused:
// a message that is deleted, or that the user does not see, because he joined later, has
// hidden it, or had blocked the other one.
func (w *world) changed(r *room, a *amended, err error, done func()) error {
	switch {
	case err == nil && !w.isOff():
		done()
		return nil
	case a.dying && errors.Is(err, parley.TooLate), errors.Is(err, parley.BadRequest), r.direct && errors.Is(err, parley.NotAllowed):
		return nil
	}
	return ignoreOff(w, err)
}

// hide has a member delete for himself some messages that he has read.
func (w *world) hide(ctx context.Context, s *chat.Service, r *room, u int) error {
	st, err := s.State(ctx, w.users[u], r.id)
	if err != nil || st.Marks.Read == 0 || r.channel {
		return nil
	}
	to := parley.Seq(w.rng.Uint64N(uint64(st.Marks.Read)) + 1)
	hidden := parley.SeqRange{From: to - min(to-1, parley.Seq(w.rng.IntN(4))), To: to}
	if err := s.Hide(ctx, w.users[u], r.id, hidden); err != nil {
		return ignoreOff(w, err)
	}
	if !w.isOff() {
		r.hidden[u] = append(r.hidden[u], hidden)
	}
	return nil
}

// block has a member of a direct conversation take nothing of the other one, or have him
// write again.
func (w *world) block(ctx context.Context, s *chat.Service, r *room, u int) error {
	w.wait()
	other := r.members[0] + r.members[1] - u
	return ignoreOff(w, s.Block(ctx, w.users[u], w.users[other].User, w.rng.IntN(3) == 0))
}

// prefer changes what a reader sees for himself, or what a group says of itself.
func (w *world) prefer(ctx context.Context, s *chat.Service, r *room, u int) error {
	on, by := w.rng.IntN(2) == 0, w.users[u]
	switch w.rng.IntN(7) {
	case 0:
		return ignoreOff(w, s.Mute(ctx, by, r.id, w.now()))
	case 1:
		return ignoreOff(w, s.MarkUnread(ctx, by, r.id, on))
	case 2:
		return ignoreOff(w, s.Pin(ctx, by, r.id, on))
	case 3:
		return ignoreOff(w, s.Archive(ctx, by, r.id, on))
	}
	switch k := w.rng.IntN(3); {
	case r.direct:
		return w.block(ctx, s, r, u)
	case k == 0:
		return ignoreOff(w, s.Rename(ctx, w.users[0], r.id, fmt.Sprint("title ", w.rng.IntN(3))))
	case k == 1:
		return ignoreOff(w, s.Describe(ctx, w.users[0], r.id, fmt.Sprint("description ", w.rng.IntN(3))))
	case r.channel:
		return ignoreOff(w, s.SetRole(ctx, w.users[0], r.id, w.users[1+w.rng.IntN(5)].User, parley.Role(1+w.rng.IntN(2))))
	}
	return ignoreOff(w, s.Govern(ctx, w.users[0], r.id, []parley.Policy{0, parley.OpenHistory, parley.MembersAdd}[w.rng.IntN(3)]))
}

// add makes a user a member, or has him follow a channel: by the owner, or by a code, as all
// who have blocked the owner.
func (w *world) add(ctx context.Context, s *chat.Service, r *room, u int) error {
	if w.rng.IntN(2) == 0 {
		if err := s.Add(ctx, w.users[0], r.id, w.users[u].User); !errors.Is(err, parley.Blocked) {
			return err
		}
	}
	i, err := s.Invite(ctx, w.users[0], r.id, w.now().Add(time.Hour), 1+w.rng.IntN(2))
	if err == nil {
		_, err = s.Join(ctx, w.users[u], i.Code)
	}
	if errors.Is(err, parley.GroupFull) { // of codes, not of members
		err = parley.Overloaded
	}
	return err
}

// compareAmended looks for everything that clients were told about changes of messages.
func (w *world) compareAmended(ctx context.Context, s *chat.Service, r *room) error {
	for _, seq := range slices.Sorted(maps.Keys(r.amended)) {
		a := r.amended[seq]
		m, err := w.readOne(ctx, s, r, a.author, seq)
		if err != nil {
			return err
		}
		switch {
		case m.Seq == 0: // he has hidden it
		case a.deleted && !m.Deleted || m.Deleted && !a.dying || m.Deleted && len(m.Body) > 0:
			return fmt.Errorf("room %d: message %d is deleted: %v, with a body of %d bytes; asked for: %v, acknowledged: %v", r.name, seq, m.Deleted, len(m.Body), a.dying, a.deleted)
		case !m.Deleted && !slices.Contains(a.bodies, string(m.Body)):
			return fmt.Errorf("room %d: message %d is read as %q, and can be one of %q", r.name, seq, m.Body, a.bodies)
		}
		for _, u := range slices.Sorted(maps.Keys(a.emojis)) {
			m, err := w.readOne(ctx, s, r, u, seq)
			if err != nil {
				return err
			}
			mine := ""
			for _, x := range m.Reactions {
				if x.Mine {
					mine = x.Emoji
				}
			}
			if m.Seq > 0 && !m.Deleted && !slices.Contains(a.emojis[u], mine) {
				return fmt.Errorf("room %d: user %d answers message %d with %q, and can with one of %q", r.name, u, seq, mine, a.emojis[u])
			}
		}
	}
	for _, u := range slices.Sorted(maps.Keys(r.hidden)) {
		for _, hidden := range r.hidden[u] {
			page, err := s.History(ctx, w.users[u], r.id, hidden, false)
			if err != nil {
				return fmt.Errorf("room %d: %w", r.name, err)
			}
			for _, item := range page.Items {
				if item.Withheld == 0 {
					return fmt.Errorf("room %d: user %d has hidden message %d, and reads it", r.name, u, item.Message.Seq)
				}
			}
		}
	}
	return w.recount(ctx, s, r)
}

// readOne reads a message as a user does: Seq is 0 where he does not see it. A former member is
// shown the original of a message that has changed since they left, so the operator reads that one.
func (w *world) readOne(ctx context.Context, s *chat.Service, r *room, u int, seq parley.Seq) (parley.Message, error) {
	page, err := s.History(ctx, w.users[u], r.id, parley.SeqRange{From: seq, To: seq}, false)
	if err != nil && !errors.Is(err, parley.NotMember) {
		return parley.Message{}, fmt.Errorf("room %d, message %d: %w", r.name, seq, err)
	}
	if len(page.Items) == 0 {
		return parley.Message{}, nil
	}
	m := page.Items[0].Message
	if _, err := s.State(ctx, w.users[u], r.id); m.Seq == 0 || m.Version != 0 || !errors.Is(err, parley.NotMember) {
		return m, nil
	}
	if r.channel { // its reactions do not name their users
		return parley.Message{}, nil
	}
	page, err = s.InspectMessages(ctx, w.users[u].Tenant, r.id, parley.SeqRange{From: seq, To: seq}, 1, false)
	if err != nil || len(page.Items) != 1 {
		return m, errors.Join(fmt.Errorf("room %d: the operator cannot read message %d", r.name, seq), err)
	}
	m = page.Items[0].Message
	for i, x := range m.Reactions {
		m.Reactions[i].Mine = slices.Contains(x.Users, w.users[u].User)
	}
	return m, nil
}

// recount counts a reader's unread messages in his history.
func (w *world) recount(ctx context.Context, s *chat.Service, r *room) error {
	u := w.drawReader(r)
	st, err := s.State(ctx, w.users[u], r.id)
	if err != nil || st.Blocked {
		return nil // he was removed, perhaps
	}
	n, from := uint64(0), st.Marks.Read+1
	for from <= st.Last {
		page, err := s.History(ctx, w.users[u], r.id, parley.SeqRange{From: from, To: st.Last}, false)
		if err != nil {
			return fmt.Errorf("room %d: %w", r.name, err)
		}
		for _, item := range page.Items {
			if m := &item.Message; item.Withheld == 0 && m.Kind.Counts() && m.From != w.users[u].User && !m.Deleted {
				n++
			}
		}
		from = page.Range.To + 1
	}
	if n != st.Unread() {
		return fmt.Errorf("room %d: user %d has %d unread messages in his history, and is shown %d", r.name, u, n, st.Unread())
	}
	return nil
}
