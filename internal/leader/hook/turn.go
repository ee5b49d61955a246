package hook

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Send checks a numbered send. For a repeat it returns the first receipt. Only if both results
// are zero may the caller store the message. It removes a link preview with a blocked word from d.
func (t *Turn) Send(ctx context.Context, d *parley.Draft) (first *parley.Receipt, err error) {
	repeat, err := t.gate.screen.Send(ctx, t.who, d)
	switch {
	case err != nil:
		return nil, err
	case !repeat:
		d.Card = t.withoutBlockedPreview(d.Card)
		return nil, t.askSend(ctx, d, fmt.Appendf(nil, "stream %d %d", d.Stream, d.Number))
	}
	r, err := t.gate.service.Repeated(ctx, t.who, d, false, 0)
	if err != nil {
		return nil, err
	}
	return &r, nil
}

// Unnumbered checks a new message that has no stream and number yet. Key is its idempotency key,
// or empty. The caller may store the message if the result is nil. It changes d as Send does.
func (t *Turn) Unnumbered(ctx context.Context, d *parley.Draft, key string) error {
	if err := t.gate.screen.Unnumbered(ctx, t.who, *d); err != nil {
		return err
	}
	if key == "" {
		key = rand.Text()
	}
	d.Card = t.withoutBlockedPreview(d.Card)
	return t.askSend(ctx, d, []byte("key "+key))
}

// Edit checks an edit, and stores it if it is allowed.
func (t *Turn) Edit(ctx context.Context, seq parley.Seq, body []byte) error {
	return t.Revise(ctx, seq, chat.Revision{Body: body})
}

// Revise is Edit that can also change the card.
func (t *Turn) Revise(ctx context.Context, seq parley.Seq, to chat.Revision) error {
	revised, repeat, err := t.gate.screen.Revise(ctx, t.who, t.conversation, seq, to)
	if err != nil || repeat {
		return err
	}
	if card := t.withoutBlockedPreview(revised.Card); card != revised.Card {
		to.Card = &card
		return t.Revise(ctx, seq, to)
	}
	extras := parley.Extras{Card: revised.Card, Markdown: revised.Markdown}
	m, err := t.message(ctx, seq, &parley.Draft{Kind: revised.Kind, Body: revised.Body, Extras: extras})
	if err != nil {
		return err
	}
	if err := t.ask(ctx, typeEdit, &m, nil); err != nil {
		return err
	}
	return t.Store(ctx, func(ctx context.Context) (parley.Seq, error) {
		return seq, t.gate.service.Revise(ctx, t.who, t.conversation, seq, to)
	})
}

const (
	typeSend = "parley.hook.send.v1"
	typeEdit = "parley.hook.edit.v1"
)

// request is a CloudEvent with the field names of package events.
type request struct {
	SpecVersion string          `json:"specversion"`
	ID          string          `json:"id"`
	Source      string          `json:"source"`
	Type        string          `json:"type"`
	Subject     string          `json:"subject"`
	Time        time.Time       `json:"time"`
	ContentType string          `json:"datacontenttype"`
	Data        json.RawMessage `json:"data"`
}

type message struct {
	Tenant           parley.TenantID `json:"tenant"`
	Conversation     string          `json:"conversation,omitempty"`
	ConversationKind string          `json:"conversation_kind,omitempty"`
	ExternalID       string          `json:"external_id,omitempty"`
	Actor            user            `json:"actor"`
	Seq              parley.Seq      `json:"seq,omitempty"`
	MessageID        string          `json:"message_id,omitempty"`
	Kind             string          `json:"kind,omitempty"`
	Text             *string         `json:"text,omitempty"`
	Markdown         bool            `json:"markdown,omitempty"`
	Data             []byte          `json:"data,omitzero"`
	ReplyTo          parley.Seq      `json:"reply_to,omitempty"`
	Thread           parley.Seq      `json:"thread,omitempty"`
	ThreadOnly       bool            `json:"thread_only,omitempty"`
	Forwarded        bool            `json:"forwarded,omitempty"`
	Mentions         []user          `json:"mentions,omitempty"`
	MentionsEveryone bool            `json:"mentions_everyone,omitempty"`
	Media            []string        `json:"media,omitempty"`
	Metadata         json.RawMessage `json:"metadata,omitempty"`
	Card             json.RawMessage `json:"card,omitempty"`
	Shown

	cardStrings []string // of Card, for the word list
}

// in names the conversation, and a message in it unless seq is 0.
func (m *message) in(c parley.ConversationID, seq parley.Seq) {
	kind := parley.Group
	if c.IsDirect() {
		kind = parley.Direct
	} else if c.IsChannel() {
		kind = parley.Channel
	}
	m.Conversation, m.ConversationKind = c.String(), kind.String()
	if seq != 0 {
		m.Seq, m.MessageID = seq, parley.MessageIDOf(c, seq).String()
	}
}

type user struct {
	ID   string `json:"id"`
	Name string `json:"user,omitempty"`
}

// load fetches the names of the sender and other users from their home shards.
func (t *Turn) load(ctx context.Context, users ...parley.UserID) error {
	return chat.DirectoryOf(t.gate.service).Load(ctx, append([]parley.UserID{t.who.User}, users...)...)
}

func (t *Turn) user(id parley.UserID) user {
	name, _ := t.gate.service.Subject(id) // an erased user has none
	return user{id.String(), name}
}

// message returns the fields that a send and an edit share.
func (t *Turn) message(ctx context.Context, seq parley.Seq, d *parley.Draft) (m message, err error) {
	if err := t.load(ctx, d.Mentions...); err != nil {
		return m, err
	}
	m = message{Tenant: t.who.Tenant, Actor: t.user(t.who.User), Kind: d.Kind.String(), Markdown: d.Markdown}
	m.in(t.conversation, seq)
	if d.Kind == parley.KindText {
		m.Text = new(string(d.Body))
	} else {
		m.Data = append([]byte{}, d.Body...) // not nil, so that an empty body is written too
		if text := attachmentText(d.Body); text != "" {
			m.Text = &text
		}
	}
	m.setCard(d.Card)
	m.ExternalID, err = t.gate.screen.ExternalID(ctx, t.who.Tenant, t.conversation)
	return m, err
}

func (t *Turn) askSend(ctx context.Context, d *parley.Draft, identity []byte) error {
	m, err := t.message(ctx, 0, d)
	if err != nil {
		return err
	}
	m.MentionsEveryone, m.Thread, m.ThreadOnly = d.MentionsEveryone, d.Thread, d.ThreadOnly
	m.ReplyTo, m.Forwarded, m.Metadata = d.ReplyTo, d.Forwarded, json.RawMessage(d.Metadata)
	for _, u := range d.Mentions {
		m.Mentions = append(m.Mentions, t.user(u))
	}
	for _, id := range d.Media {
		if err := t.checkAttachment(id); err != nil {
			return err
		}
		m.Media = append(m.Media, id.String())
	}
	return t.ask(ctx, typeSend, &m, identity)
}

// checkAttachment refuses what a claim would. The claim itself follows the endpoint's response,
// so that a rejected message keeps no file from being deleted.
func (t *Turn) checkAttachment(id parley.MediaID) error {
	if t.gate.files == nil {
		return fmt.Errorf("%w: attachments are disabled on this server", parley.Unsupported)
	}
	r, err := t.gate.files.Find(id)
	if err == nil && (r.Tenant != t.who.Tenant || r.Conversation != t.conversation || (r.IsPicture() && r.By != t.who.User)) {
		return parley.NoMedia
	}
	return err
}

// ask checks the words of a message, and sends it to the endpoint. The request's id covers the content as well as the
// identity of the send: the number of a rejected send is reused by the next message, which must
// not get a verdict that the endpoint has cached.
func (t *Turn) ask(ctx context.Context, typ string, m *message, identity []byte) error {
	if err := t.checkWords(m); err != nil || t.gate.endpoint.opts.URL == "" {
		return err
	}
	data, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("encode hook request: %w", err)
	}
	sum := sha256.Sum256(append(data[:len(data):len(data)], identity...))
	id := hex.EncodeToString(sum[:16])
	body, err := json.Marshal(request{
		SpecVersion: "1.0", ID: id, Source: fmt.Sprintf("/parley/tenants/%d", t.who.Tenant), Type: typ,
		Subject: cmp.Or(m.Conversation, m.Actor.ID), Time: t.arrived.UTC().Truncate(time.Microsecond),
		ContentType: "application/json", Data: data,
	})
	if err != nil {
		return fmt.Errorf("encode hook request: %w", err)
	}
	return t.gate.endpoint.ask(ctx, t.arrived, id, body)
}
