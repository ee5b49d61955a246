package hook

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
)

// Action is a request, other than a send or an edit, with which a user shows something to others.
// Its value is the CloudEvents type.
type Action string

// The actions.
const (
	React    Action = "parley.hook.react.v1"
	Create   Action = "parley.hook.create.v1"
	Describe Action = "parley.hook.describe.v1"
	Profile  Action = "parley.hook.profile.v1"
)

// Text is an action and what it shows.
type Text struct {
	Action Action
	Shown

	Conversation parley.ConversationID   // of React and Describe
	Seq          parley.Seq              // of React
	Kind         parley.ConversationKind // of Create
	Key          string                  // of Create: its idempotency key, or empty
}

// Shown is what others will see. A field is empty if the request removes it or leaves it as it is.
type Shown struct {
	Emoji       string `json:"emoji,omitempty"`
	Name        string `json:"name,omitempty"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	Picture     string `json:"picture,omitempty"`
	Metadata    string `json:"-"`
}

// Value returns an optional field of a request as Shown has it.
func Value(field *string) string {
	if field == nil {
		return ""
	}
	return *field
}

// ChecksAllText reports whether the endpoint wants to be asked about actions. It is false for a nil gate.
func (g *Gate) ChecksAllText() bool { return g != nil && g.endpoint.opts.AllText }

// Check is Turn.Text in a turn of its own. It allows everything unless ChecksAllText, and
// whatever the backend does.
func (g *Gate) Check(ctx context.Context, who parley.Identity, x Text) error {
	if !g.ChecksAllText() || who.User.IsZero() || x.Shown == (Shown{}) {
		return nil
	}
	return g.Do(ctx, who, x.Conversation, func(t *Turn) error { return t.Text(ctx, x) })
}

// Text checks an action. The caller may carry it out if the result is nil.
func (t *Turn) Text(ctx context.Context, x Text) error {
	if x.Shown == (Shown{}) {
		return nil
	}
	if x.Metadata != "" && !json.Valid([]byte(x.Metadata)) {
		return fmt.Errorf("%w: metadata is not valid JSON", parley.BadRequest)
	}
	if err := t.load(ctx); err != nil {
		return err
	}
	m := message{Tenant: t.who.Tenant, Actor: t.user(t.who.User)}
	switch x.Action {
	case React, Describe:
		if _, err := t.gate.service.State(ctx, t.who, x.Conversation); err != nil {
			return err
		}
		m.in(x.Conversation, x.Seq)
	case Create:
		if repeat, err := t.gate.screen.Created(ctx, t.who, x.Kind, x.Key); err != nil || repeat {
			return err
		}
		m.ConversationKind = x.Kind.String()
	case Profile:
	}
	lines := slices.DeleteFunc([]string{x.Emoji, x.Name, x.Title, x.Description}, func(s string) bool { return s == "" })
	m.Text, m.Shown, m.Metadata = new(strings.Join(lines, "\n")), x.Shown, json.RawMessage(x.Metadata)
	return t.ask(ctx, string(x.Action), &m, []byte(rand.Text()))
}
