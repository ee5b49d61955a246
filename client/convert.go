package client

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// What a connection reads is borrowed. These functions make it the client's
// own.

// The years 1 to 9999 in microseconds. JSON, and so a FileStore, cannot hold later times.
const (
	microsMin = -62_135_596_800_000_000
	microsMax = 253_402_300_799_999_999
)

// timeOf is a time of the wire; 0 is the zero time.
func timeOf(micros int64) time.Time {
	if micros == 0 {
		return time.Time{}
	}
	return time.UnixMicro(min(max(micros, microsMin), microsMax)).UTC()
}

func microsOf(t time.Time) int64 {
	switch {
	case t.IsZero():
		return 0
	case t.Unix() > microsMax/1_000_000: // UnixMicro would overflow
		return microsMax
	case t.Unix() < microsMin/1_000_000:
		return microsMin
	}
	return t.UnixMicro()
}

// conversationOf is the conversation that a server message names.
func conversationOf(b []byte) (parley.ConversationID, bool) {
	if len(b) != len(parley.ConversationID{}) {
		return parley.ConversationID{}, false
	}
	return parley.ConversationID(b), true
}

func messageOf(c parley.ConversationID, w *wire.Message) Message {
	m := Message{
		Conversation: c, Seq: parley.Seq(w.Seq), From: strings.Clone(w.From),
		Stream: parley.StreamID(w.Stream), Number: parley.Number(w.Number),
		Kind: parley.Kind(w.Kind), At: timeOf(w.At), Imported: timeOf(w.Imported),
		Extras:  Extras{ReplyTo: parley.Seq(w.ReplyTo), Forwarded: w.Forwarded, Mentions: textsOf(w.Mentions), Media: mediaOf(w.Media)},
		Amended: parley.Version(w.Amended), EditedAt: timeOf(w.EditedAt), Deleted: w.Deleted, Moderated: w.Moderated, Reactions: reactionsOf(w.Reactions),
	}
	m.Metadata, m.Streaming = strings.Clone(w.Metadata), w.Streaming
	m.Card, m.MentionsEveryone, m.Notice, m.Silent = strings.Clone(w.Card), w.MentionsEveryone, w.Notice, w.Silent
	m.Markdown, m.Failed = w.Markdown, w.Failed
	m.Annotations = annotationsOf(w.Annotations)
	m.Thread, m.ThreadOnly = parley.Seq(w.Thread), w.ThreadOnly
	if m.Kind == parley.KindText {
		m.Body = []byte(w.Text)
	} else if len(w.Data) > 0 {
		m.Body = bytes.Clone(w.Data)
	} else if m.Kind == parley.KindCiphertext {
		m.Unreadable = Unreadable(strings.Clone(w.Text)) // set by the encryption layer, never by a server
	}
	if e := w.Event; e != nil {
		m.Event = &SystemEvent{
			Type: parley.EventType(e.Type), Role: parley.Role(e.Role), Title: strings.Clone(e.Title),
			Users: textsOf(e.Users), Policy: policyOf(e.Policy), Timer: time.Duration(e.Timer) * time.Second,
			ByOperator: e.ByOperator, Seq: parley.Seq(e.Seq),
		}
	}
	return m
}

func messagesOf(c parley.ConversationID, list []*wire.Message) (messages []Message) {
	for _, w := range list {
		messages = append(messages, messageOf(c, w))
	}
	return messages
}

func textsOf(list []string) (texts []string) {
	for _, s := range list {
		texts = append(texts, strings.Clone(s))
	}
	return texts
}

func mediaOf(list [][]byte) (media []parley.MediaID) {
	for _, b := range list {
		if len(b) == len(parley.MediaID{}) {
			media = append(media, parley.MediaID(b))
		}
	}
	return media
}

func wireMedia(media []parley.MediaID) (list [][]byte) {
	for _, id := range media {
		list = append(list, bytes.Clone(id[:]))
	}
	return list
}

func reactionsOf(list []*wire.Reaction) (reactions []Reaction) {
	for _, w := range list {
		reactions = append(reactions, Reaction{Emoji: strings.Clone(w.Emoji), Count: int(w.Count), Mine: w.Mine, Users: textsOf(w.Users)})
	}
	return reactions
}

func wireReactions(reactions []Reaction) (list []*wire.Reaction) {
	for _, r := range reactions {
		list = append(list, &wire.Reaction{Emoji: r.Emoji, Count: uint32(r.Count), Mine: r.Mine, Users: r.Users})
	}
	return list
}

// policies are the fields of a policy on the wire, by its bits.
func policies(w *wire.Policy) map[parley.Policy]*bool {
	return map[parley.Policy]*bool{
		parley.AdminsSend: &w.AdminsSend, parley.MembersAdd: &w.MembersAdd,
		parley.MembersEdit: &w.MembersEdit, parley.OpenHistory: &w.OpenHistory,
	}
}

func policyOf(w *wire.Policy) (p parley.Policy) {
	if w == nil {
		return 0
	}
	for bit, on := range policies(w) {
		if *on {
			p |= bit
		}
	}
	return p
}

func wirePolicy(p parley.Policy) *wire.Policy {
	w := &wire.Policy{}
	for bit, on := range policies(w) {
		*on = p&bit != 0
	}
	return w
}

func bodyOf(w *wire.Body) []byte {
	if len(w.Data) > 0 {
		return bytes.Clone(w.Data)
	}
	return []byte(w.Text)
}

// wireOf is the form in which a message is stored.
func wireOf(m *Message) *wire.Message {
	w := &wire.Message{
		Seq: uint64(m.Seq), From: m.From, Stream: uint64(m.Stream), Number: uint32(m.Number),
		Kind: wire.Kind(m.Kind), At: microsOf(m.At), Imported: microsOf(m.Imported),
		ReplyTo: uint64(m.ReplyTo), Forwarded: m.Forwarded, Mentions: m.Mentions, Media: wireMedia(m.Media), Metadata: m.Metadata,
		Amended: uint64(m.Amended), EditedAt: microsOf(m.EditedAt), Deleted: m.Deleted, Moderated: m.Moderated, Reactions: wireReactions(m.Reactions),
		Streaming: m.Streaming, Card: m.Card, MentionsEveryone: m.MentionsEveryone, Notice: m.Notice, Silent: m.Silent,
		Markdown: m.Markdown, Failed: m.Failed, Annotations: wireAnnotations(m.Annotations), Thread: uint64(m.Thread), ThreadOnly: m.ThreadOnly,
	}
	if m.Kind == parley.KindText {
		w.Text = string(m.Body)
	} else {
		w.Data, w.Text = m.Body, string(m.Unreadable)
	}
	if e := m.Event; e != nil {
		w.Event = &wire.Event{Type: wire.EventType(e.Type), Users: e.Users, Role: wire.Role(e.Role), Title: e.Title, Timer: uint32(e.Timer / time.Second)}
		w.Event.ByOperator, w.Event.Seq = e.ByOperator, uint64(e.Seq)
		if e.Policy != 0 {
			w.Event.Policy = wirePolicy(e.Policy)
		}
	}
	return w
}

func memberOf(w *wire.Member) Member {
	return Member{
		User: strings.Clone(w.User), Role: parley.Role(w.Role), Name: strings.Clone(w.Name), Picture: strings.Clone(w.Picture),
		Watermarks: parley.Watermarks{Delivered: parley.Seq(w.Delivered), Read: parley.Seq(w.Read)},
		Service:    w.Service, SilencedUntil: timeOf(w.SilencedUntil),
	}
}

// clone is a copy that shares nothing.
func (c *Conversation) clone() Conversation {
	d := *c
	d.Held, d.Members, d.Doubt = slices.Clone(c.Held), slices.Clone(c.Members), slices.Clone(c.Doubt)
	d.Hidden, d.Lacking, d.Withheld = slices.Clone(c.Hidden), slices.Clone(c.Lacking), slices.Clone(c.Withheld)
	d.Unseen, d.PinnedMessages = slices.Clone(c.Unseen), slices.Clone(c.PinnedMessages)
	d.UnreadThreads, d.ThreadMarks = slices.Clone(c.UnreadThreads), maps.Clone(c.ThreadMarks)
	d.UnseenReplies = maps.Clone(c.UnseenReplies)
	return d
}

// sendOf is the request that sends a draft.
func sendOf(d *Draft) *wire.Request {
	s := &wire.Send{
		Conversation: bytes.Clone(d.Conversation[:]), Stream: uint64(d.Stream), Number: uint32(d.Number), Kind: wire.Kind(d.Kind),
		ReplyTo: uint64(d.ReplyTo), Forwarded: d.Forwarded, Mentions: d.Mentions, Media: wireMedia(d.Media), Metadata: d.Metadata,
		Streaming: d.Streaming, Card: d.Card, MentionsEveryone: d.MentionsEveryone, Markdown: d.Markdown,
		Thread: uint64(d.Thread), ThreadOnly: d.ThreadOnly,
	}
	if d.Kind == parley.KindText {
		s.Text = string(d.Body)
	} else {
		s.Data = d.Body
	}
	return &wire.Request{Send: s}
}

// refusalOf is a refusal of the server as an error that matches its
// parley.Code.
func refusalOf(w *wire.Error) *Refusal {
	// The server's text often begins with the code, which we name anyway.
	message := strings.TrimPrefix(strings.TrimPrefix(w.Message, parley.Code(w.Code).String()), ": ")
	return &Refusal{
		Code: parley.Code(w.Code), Message: strings.Clone(message), Expected: parley.Number(w.Expected),
		RetryAfter: time.Duration(w.RetryAfterMs) * time.Millisecond,
	}
}

// presencesOf are presences of the wire, nil for none.
func presencesOf(w *wire.Presences) []Presence {
	if w == nil {
		return nil
	}
	presences := make([]Presence, 0, len(w.Presences))
	for _, p := range w.Presences {
		presences = append(presences, Presence{
			User: strings.Clone(p.User), Online: p.Online, LastSeen: timeOf(p.LastSeen), Hidden: p.Hidden,
			Unsure: w.Degraded && !p.Online && !p.Hidden,
		})
	}
	return presences
}

func profileOf(w *wire.Profile) Profile {
	return Profile{
		User: strings.Clone(w.User), Name: strings.Clone(w.Name), Picture: strings.Clone(w.Picture),
		LastSeenTo: parley.Privacy(w.LastSeenTo), HideReads: w.HideReads, Metadata: strings.Clone(w.Metadata), Service: w.Service,
	}
}

func deviceOf(w *wire.Device) DeviceState {
	d := DeviceState{
		Device:  Device{Name: strings.Clone(w.Name), Platform: strings.Clone(w.Platform)},
		Created: timeOf(w.Created), LastSeen: timeOf(w.LastSeen), Online: w.Online, Current: w.Current,
		Push: parley.PushProvider(w.Push),
	}
	copy(d.ID[:], w.Device)
	return d
}
