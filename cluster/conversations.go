package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

// carryOutMore is the answer to the rarer requests about conversations. It is not ok for
// those that are none.
func (r *Router) carryOutMore(ctx context.Context, who parley.Identity, q *wire.Request) (m *wire.ServerMessage, ok bool, err error) {
	switch {
	case q.Describe != nil:
		m, err = r.describe(ctx, who, q.Describe)
	case q.Invite != nil:
		m, err = r.invite(ctx, who, q.Invite)
	case q.TakeBackInvite != nil:
		m, err = done(r.service.Uninvite(ctx, who, q.TakeBackInvite.Code))
	case q.Invites != nil:
		m, err = r.listInvites(ctx, who, q.Invites)
	case q.LookAtInvite != nil:
		m, err = r.lookAtInvite(ctx, who, q.LookAtInvite)
	case q.Join != nil:
		m, err = r.join(ctx, who, q.Join)
	case q.List != nil:
		m, err = r.list(ctx, who, q.List)
	case q.Badge != nil:
		m, err = r.badge(ctx, who)
	case q.Block != nil:
		m, err = r.block(ctx, who, q.Block)
	case q.Report != nil:
		m, err = r.report(ctx, who, q.Report)
	default:
		if m, ok, err := r.carryOutMedia(ctx, who, q); ok {
			return m, true, err
		}
		return r.carryOutAmend(ctx, who, q)
	}
	return m, true, err
}

func (r *Router) describe(ctx context.Context, who parley.Identity, q *wire.Describe) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err == nil && q.Description != nil {
		err = r.service.Describe(ctx, who, c, *q.Description)
	}
	if err == nil && q.Picture != nil {
		err = r.service.SetPicture(ctx, who, c, *q.Picture)
	}
	if err == nil && q.Metadata != nil {
		err = chat.SetMetadata(ctx, r.service, who, c, *q.Metadata)
	}
	if err == nil && q.Policy != nil {
		err = r.service.Govern(ctx, who, c, policyOf(q.Policy))
	}
	if err == nil && q.Timer != nil {
		err = r.service.SetTimer(ctx, who, c, time.Duration(*q.Timer)*time.Second)
	}
	if err == nil && q.Encrypt {
		err = chat.Groups{Service: r.service}.Encrypt(ctx, who, c)
	}
	return done(err)
}

func policyOf(w *wire.Policy) (p parley.Policy) {
	if w.AdminsSend {
		p |= parley.AdminsSend
	}
	if w.MembersAdd {
		p |= parley.MembersAdd
	}
	if w.MembersEdit {
		p |= parley.MembersEdit
	}
	if w.OpenHistory {
		p |= parley.OpenHistory
	}
	return p
}

// wirePolicy is nil where there is none.
func wirePolicy(p parley.Policy) *wire.Policy {
	if p == 0 {
		return nil
	}
	return &wire.Policy{
		AdminsSend: p&parley.AdminsSend != 0, MembersAdd: p&parley.MembersAdd != 0,
		MembersEdit: p&parley.MembersEdit != 0, OpenHistory: p&parley.OpenHistory != 0,
	}
}

func (r *Router) invite(ctx context.Context, who parley.Identity, q *wire.Invite) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	var expires time.Time
	if q.Expires != 0 {
		expires = time.UnixMicro(q.Expires)
	}
	i, err := r.service.Invite(ctx, who, c, expires, int(q.Uses))
	return r.invites(i), err
}

func (r *Router) listInvites(ctx context.Context, who parley.Identity, q *wire.ListInvites) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	list, err := r.service.Invitations(ctx, who, c)
	return r.invites(list...), err
}

func (r *Router) invites(list ...chat.Invitation) *wire.ServerMessage {
	out := &wire.Invites{}
	for _, i := range list {
		out.Invites = append(out.Invites, &wire.InviteCode{Code: i.Code, Expires: micros(i.Expires), Left: uint32(i.Left), By: r.subject(i.By)})
	}
	return &wire.ServerMessage{Invites: out}
}

func (r *Router) lookAtInvite(ctx context.Context, who parley.Identity, q *wire.LookAtInvite) (*wire.ServerMessage, error) {
	i, err := r.service.LookAt(ctx, who, q.Code)
	return &wire.ServerMessage{Invited: &wire.Invited{
		Conversation: i.Conversation[:], Kind: wire.ConversationKind(i.Kind), Title: i.Title,
		Description: i.Description, Picture: i.Picture, Members: uint32(i.Members),
	}}, err
}

func (r *Router) join(ctx context.Context, who parley.Identity, q *wire.Join) (*wire.ServerMessage, error) {
	c, err := r.service.Join(ctx, who, q.Code)
	if err != nil {
		return nil, err
	}
	return r.getState(ctx, who, c[:])
}

// previewMax is how much of a text a list shows, in bytes.
const previewMax = 400

// previewUsers is how many users it shows of those whom an event names.
const previewUsers = 20

func (r *Router) list(ctx context.Context, who parley.Identity, q *wire.GetList) (*wire.ServerMessage, error) {
	limit := int(min(q.Limit, chat.ListMax))
	if limit == 0 {
		limit = chat.ListUsual
	}
	return fitted(limit, func(limit int) (*wire.ServerMessage, error) {
		page, err := r.service.List(ctx, who, q.Cursor, limit, q.Archived)
		if err != nil {
			return nil, err
		}
		return &wire.ServerMessage{ListPage: &wire.ListPage{
			Pinned: r.entries(page.Pinned), States: r.entries(page.Entries), Cursor: page.Cursor,
		}}, nil
	})
}

func (r *Router) entries(list []chat.Entry) []*wire.State {
	out := make([]*wire.State, len(list))
	for i := range list {
		e := &list[i]
		w := &wire.State{Conversation: e.Conversation[:]}
		r.fillState(w, &wire.Member{}, &e.State)
		if e.Preview.Seq > 0 {
			w.Preview = &wire.Message{}
			r.fillMessage(w.Preview, &e.Preview, r.subject(e.Preview.From))
			w.Preview.Data, w.Preview.Metadata = nil, ""
			if v := w.Preview.Event; v != nil {
				v.Users = v.Users[:min(len(v.Users), previewUsers)]
			}
			if e.Preview.Kind == parley.KindText {
				w.Preview.Text = clip(string(e.Preview.Body), previewMax)
			}
		}
		out[i] = w
	}
	return out
}

// clip cuts a text to so many bytes, between two characters.
func clip(s string, most int) string {
	if len(s) <= most {
		return s
	}
	for most > 0 && s[most]&0xc0 == 0x80 {
		most--
	}
	return s[:most]
}

func (r *Router) block(ctx context.Context, who parley.Identity, q *wire.Block) (*wire.ServerMessage, error) {
	users, err := r.service.Users(who.Tenant, []string{q.User})
	if err != nil {
		return nil, err
	}
	if err := r.Block(ctx, who, users[0], !q.Off); err != nil {
		return nil, err
	}
	c := parley.DirectConversation(who.Tenant, who.User, users[0])
	return r.getState(ctx, who, c[:])
}

// Block has a user take nothing of another one any more, or again. The sessions of both
// see how they stand to each other.
func (r *Router) Block(ctx context.Context, who parley.Identity, other parley.UserID, on bool) error {
	if other == who.User {
		return fmt.Errorf("%w: users cannot block themselves", parley.BadRequest)
	}
	if err := r.service.Block(ctx, who, other, on); err != nil {
		return err
	}
	r.tellApart(ctx, who.User, other)
	return nil
}

func (r *Router) report(ctx context.Context, who parley.Identity, q *wire.Report) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	messages := make([]parley.Seq, len(q.Seqs))
	for i, seq := range q.Seqs {
		messages[i] = parley.Seq(seq)
	}
	return done(r.service.Report(ctx, who, c, messages, q.Reason))
}
