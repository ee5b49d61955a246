package rest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/shard"
)

func (a *API) registerOperators() {
	const users, conversations = "/admin/users", "/admin/conversations"
	forOperators(a, anyShard.post("/admin/tokens", "create-token", "Create a token for a user"), auth.ScopeTokens, a.createToken)
	forOperators(a, anyShard.post(users, "import-users", "Create users and set their profiles"), auth.ScopeUsers, a.importUsers)
	forOperators(a, toUser.get(users+"/{user}", "inspect-user", "Get a user"), auth.ScopeRead, a.inspectUser)
	forOperators(a, toUser.get(users+"/{user}/conversations", "inspect-list", "List a user's conversations"), auth.ScopeRead, a.inspectList)
	a.registerExport()
	a.registerTenantExport()
	a.registerWay()
	a.registerModeration()
	a.registerErasure()
	a.registerSuspension()
	a.registerDeletion()
	a.registerAdminUsers()
	a.registerAdminConversations()
	create := anyShard.post(conversations, "create-conversation-as", "Create a conversation for the backend or on behalf of a user")
	create.Description = "With an `external_id` or an `Idempotency-Key`, a repeated request returns the existing conversation unchanged."
	forOperators(a, create, auth.ScopeConversations, a.createAs)
	forOperators(a, toConversation.get(conversations+"/{conversation}", "inspect-conversation",
		"Get any conversation, without its messages"), auth.ScopeConversations, a.inspect)
	a.registerImport()
	send := anyShard.post("/admin/messages", "send-as", "Send a message as a service account")
	send.Description = "Sends to one conversation, or to the direct conversation with each of the listed users."
	forOperators(a, send, auth.ScopeMessages, a.sendAs)
}

type tokenInput struct {
	Body struct {
		User string `json:"user" minLength:"1" maxLength:"128" doc:"The subject of the user's tokens, at most 128 bytes." example:"ann"`
		TTL  int    `json:"ttl,omitempty" minimum:"1" maximum:"2592000" default:"86400" doc:"Token lifetime in seconds."`

		ReadOnly bool `json:"read_only,omitempty" doc:"The token lets the user read and follow channels, but not write."`
	}
}

// Token is what a user logs in with.
type Token struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

func (a *API) createToken(_ context.Context, tenant parley.TenantID, in *tokenInput) (*content[Token], error) {
	sign := a.opts.Sign
	if in.Body.ReadOnly {
		sign = a.opts.SignReadOnly
	}
	switch {
	case sign == nil:
		return nil, fmt.Errorf("%w: the server has no key that can sign tokens", parley.Unsupported)
	case !auth.ValidSubject(in.Body.User):
		return nil, errSubject
	}
	expires := time.Now().Add(time.Duration(in.Body.TTL) * time.Second).UTC().Truncate(time.Second)
	token, err := sign(tenant, in.Body.User, expires)
	return answer(Token{token, expires}, err)
}

var errSubject = fmt.Errorf("%w: a user name must be 1 to 128 bytes of plain text", parley.BadRequest)

// enter is a user in whose name an operator acts. He need not have logged in.
func (a *API) enter(ctx context.Context, tenant parley.TenantID, subject string) (parley.Identity, error) {
	if !auth.ValidSubject(subject) {
		return parley.Identity{}, errSubject
	}
	return a.service.Enter(ctx, tenant, subject, [16]byte{})
}

// known is a user who must be there.
func (a *API) known(tenant parley.TenantID, subject string) (parley.Identity, error) {
	u, err := actions.User(a.service, tenant, subject)
	return parley.Identity{Tenant: tenant, User: u}, err
}

type usersInput struct {
	Body struct {
		Users []NewUser `json:"users" minItems:"1" maxItems:"1000"`
	}
}

// NewUser is one to make. One who is there keeps what is not said.
type NewUser struct {
	User    string  `json:"user" minLength:"1" maxLength:"128" doc:"The subject of the user's tokens, at most 128 bytes." example:"ann"`
	Name    *string `json:"name,omitempty" maxLength:"100" example:"Ann"`
	Picture *string `json:"picture,omitempty" maxLength:"512" doc:"At most 512 bytes."`

	Metadata Metadata `json:"metadata,omitempty" doc:"Replaces the user's metadata, which only the backend and the user can read. An empty object removes it."`
	Service  *bool    `json:"service,omitempty" doc:"Mark a service account, which does not hold back a group's ticks and is not listed as a person."`
}

// User is what an operator sees of one.
type User struct {
	Profile
	Devices []Device  `json:"devices"`
	Seen    time.Time `json:"seen,omitzero" doc:"When any of the user's devices was last online. For an online user, when the device connected."`

	Suspended  bool             `json:"suspended,omitempty"`
	Suspension *SuspensionTerms `json:"suspension,omitempty" doc:"Present if the suspension has an end or a reason."`

	Erasing bool `json:"erasing,omitempty" doc:"The user is locked out, and their erasure waits for a hold or is otherwise unfinished."`
}

func (a *API) user(who parley.Identity) User {
	p, _ := a.service.Profile(who.User)
	return User{
		Profile: ownProfile(a.subject(who.User), p), Devices: a.devicesOf(who), Seen: a.service.LastSeen(who.User),
		Suspended: a.admin(who.Tenant).Suspended(who.User), Suspension: a.suspensionOf(who),
	}
}

func (a *API) inspectUser(_ context.Context, tenant parley.TenantID, in *OfUser) (*content[User], error) {
	who, err := chat.FindUser(a.service, tenant, in.User)
	if err != nil {
		return nil, err
	}
	out := a.user(who)
	_, active := a.service.User(tenant, in.User)
	out.Erasing = !active
	return answer(out, nil)
}

type inspectListInput struct {
	OfUser
	// Those of listInput: the library ignores an embedded type that is not exported.
	Cursor   string `query:"cursor" doc:"Pagination cursor from the previous page. Omit it for the first page."`
	Limit    int    `query:"limit" minimum:"1" maximum:"100" default:"100"`
	Archived bool   `query:"archived" doc:"List only the conversations that the user has archived."`
}

func (a *API) inspectList(ctx context.Context, tenant parley.TenantID, in *inspectListInput) (*content[List], error) {
	who, err := a.known(tenant, in.User)
	if err != nil {
		return nil, err
	}
	return a.list(ctx, who, &listInput{in.Cursor, in.Limit, in.Archived}) // a preview has no votes
}

type createAsInput struct {
	Key  string `header:"Idempotency-Key" maxLength:"128" doc:"Idempotency key, as in create-conversation."`
	Body struct {
		As         string `json:"as,omitempty" minLength:"1" maxLength:"128" doc:"The user who creates and owns the conversation. Omit it for a group or channel that the backend owns." example:"ann"`
		ExternalID string `json:"external_id,omitempty" maxLength:"128" doc:"The application's own ID for a group or channel, at most 128 bytes. It is unique in the tenant and never changes." example:"order-1042"`
		NewConversation

		Controls *NewControls `json:"controls,omitempty"`
		Users    []NewUser    `json:"users,omitempty" maxItems:"1000" doc:"Users to create or update first, as in import-users, which needs the scope users. In a group they become members."`
	}
}

// Inspected is what an operator sees of a conversation.
type Inspected struct {
	ID          string    `json:"id" format:"uuid"`
	Kind        string    `json:"kind" enum:"direct,group,channel"`
	Title       string    `json:"title,omitempty"`
	Description string    `json:"description,omitempty"`
	Picture     string    `json:"picture,omitempty"`
	Policy      *Policy   `json:"policy,omitempty"`
	Last        uint64    `json:"last" doc:"Sequence number of the last message."`
	Version     uint64    `json:"version"`
	Changed     time.Time `json:"changed"`
	Active      time.Time `json:"active,omitzero"`
	Members     []Member  `json:"members" doc:"The members. For a channel, only users who have a role. In a list, at most 100."`
	Followers   int       `json:"followers,omitempty" doc:"Number of followers of a channel."`
	Timer       int       `json:"timer,omitempty" doc:"Disappearing-message timer in seconds."`
	Metadata    Metadata  `json:"metadata,omitempty"`
	ExternalID  string    `json:"external_id,omitempty"`
	Encrypted   bool      `json:"encrypted,omitempty" doc:"The conversation is end-to-end encrypted."`

	BackendOwned bool      `json:"backend_owned,omitempty" doc:"The backend created the conversation for itself, and no member needs to own it."`
	Controls     *Controls `json:"controls,omitempty"`

	RulesVersion uint32 `json:"rules_version,omitempty" doc:"The rules version of the conversation's shard."`
}

func (a *API) inspect(ctx context.Context, tenant parley.TenantID, in *OfConversation) (*content[Inspected], error) {
	return a.inspectOne(ctx, tenant, in.id())
}

func (a *API) inspectOne(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (*content[Inspected], error) {
	list, err := a.inspectAll(ctx, inspection{Tenant: tenant, Conversations: []parley.ConversationID{c}})
	return answer(list[0], err)
}

type inspection struct {
	Tenant        parley.TenantID
	Conversations []parley.ConversationID
	Listed        bool // show at most listedMembersMax members of each
}

func (a *API) inspectAll(ctx context.Context, q inspection) ([]Inspected, error) {
	list := make([]Inspected, len(q.Conversations))
	return list, shard.Scatter(ctx, a.peers, callInspect.of(a), q.Conversations,
		func(c parley.ConversationID) parley.PartitionID { return a.partition(q.Tenant, c) },
		func(some []parley.ConversationID) inspection { return inspection{q.Tenant, some, q.Listed} },
		func(asked []int, out []Inspected) {
			for i, at := range asked {
				out[i].Members = append([]Member{}, out[i].Members...) // gob turns an empty list into nil
				list[at] = out[i]
			}
		})
}

func (a *API) inspectHere(ctx context.Context, q inspection) (list []Inspected, _ error) {
	for _, c := range q.Conversations {
		i, err := a.service.Inspect(ctx, q.Tenant, c)
		if err != nil {
			return nil, err
		}
		if q.Listed {
			i.Members = i.Members[:min(len(i.Members), listedMembersMax)]
		}
		list = append(list, Inspected{
			c.String(), i.Kind.String(), i.Title, i.Description, i.Picture, policyOf(i.Policy),
			uint64(i.Last), uint64(i.Version), i.Changed, i.Active, a.members(i.Members), i.Followers,
			int(i.Timer / time.Second), Metadata(i.Metadata), i.ExternalID, i.Encrypted, i.BackendOwned, controlsOf(&i.Controls),
			a.rulesVersion(),
		})
	}
	return list, nil
}

// Outcomes say what became of messages, in their order.
type Outcomes struct {
	Messages []Outcome `json:"messages"`
}

// Outcome is that of one.
type Outcome struct {
	Conversation string   `json:"conversation" format:"uuid"`
	Seq          uint64   `json:"seq,omitempty"`
	ID           string   `json:"message_id,omitempty" format:"uuid"`
	Problem      *Problem `json:"problem,omitempty" doc:"Why the message was not stored."`
	Warning      string   `json:"warning,omitempty" doc:"What an import left out of the stored message."`
}

// sendAll sends messages, each of which has a key that is made of theirs, if they have one.
func (a *API) sendAll(ctx context.Context, key, what string, all []letter) (*content[Outcomes], error) {
	before := make(map[place]int64) // of the same author in the same conversation: whatever else is sent beside them
	for i := range all {
		all[i].backend = true
		if l := &all[i]; key != "" {
			p := place{from: l.from, conversation: l.draft.Conversation} // the key does not say whether it is a notice
			l.key = newKeyID(key, []byte(what), l.from.User[:], l.draft.Conversation[:], strconv.AppendInt(nil, before[p], 10))
			before[p]++
		}
	}
	err := a.outboxes.sendAll(ctx, all)
	out := Outcomes{make([]Outcome, len(all))}
	for i := range all {
		a.recognise(ctx, &all[i])
		out.Messages[i] = Outcome{Conversation: all[i].draft.Conversation.String(), Seq: uint64(all[i].receipt.Seq)}
		if all[i].err != nil {
			out.Messages[i].Problem = a.problemOf(explainSend(&all[i].draft, all[i].err))
		} else {
			out.Messages[i].ID = parley.MessageIDOf(all[i].draft.Conversation, all[i].receipt.Seq).String()
		}
	}
	return answer(out, err)
}

type sendAsInput struct {
	Key  string `header:"Idempotency-Key" maxLength:"128" doc:"Idempotency key, as in send-message."`
	Body struct {
		From         string          `json:"from" minLength:"1" maxLength:"128" doc:"The service account. It is created on its first send." example:"news"`
		Conversation conversationRef `json:"conversation,omitempty" doc:"The conversation to send to: its ID, or external: followed by its external ID. The service account must be a member."`
		Users        []string        `json:"users,omitempty" maxItems:"1000" doc:"Users to message directly, instead of a conversation."`
		Silent       bool            `json:"silent,omitempty" doc:"Send no notification. The message still counts as unread."`
		Draft
	}
}

func (a *API) sendAs(ctx context.Context, tenant parley.TenantID, in *sendAsInput) (*content[Outcomes], error) {
	b := &in.Body
	if (b.Conversation == "") == (len(b.Users) == 0) {
		return nil, fmt.Errorf("%w: set exactly one of conversation and users", parley.BadRequest)
	}
	if b.Text == "" && len(b.Data) == 0 && len(b.Media) == 0 && b.Card == "" && b.Metadata == "" {
		return nil, fmt.Errorf("%w: the message is empty; set text or data", parley.BadRequest)
	}
	if b.Thread != 0 && b.Conversation == "" {
		return nil, fmt.Errorf("%w: thread needs conversation instead of users", parley.BadRequest)
	}
	id, err := a.resolve(ctx, tenant, string(b.Conversation), true)
	if err != nil {
		return nil, err
	}
	b.Conversation = conversationRef(id)
	from, err := a.enter(ctx, tenant, b.From)
	if err != nil {
		return nil, err
	}
	var d parley.Draft
	to, err := a.recipients(ctx, from, in)
	if err == nil {
		d, err = a.draft(tenant, parley.ConversationID{}, &b.Draft)
		d.Silent = b.Silent
	}
	if errors.Is(err, parley.UnknownUser) && in.Key != "" {
		return a.firstOutcomes(ctx, from, in, err)
	} else if err != nil {
		return nil, err
	}
	var distinct []parley.ConversationID
	for _, c := range to {
		if !slices.Contains(distinct, c) { // who is named twice gets it once
			distinct = append(distinct, c)
		}
	}
	outcomes := make(map[parley.ConversationID]Outcome, len(distinct))
	err = shard.Scatter(ctx, a.peers, callSend.of(a), distinct,
		func(c parley.ConversationID) parley.PartitionID { return a.partition(tenant, c) },
		func(some []parley.ConversationID) mailing {
			return mailing{From: from, Draft: d, To: some, Key: in.Key}
		},
		func(asked []int, out []Outcome) {
			for i, at := range asked {
				outcomes[distinct[at]] = out[i]
			}
		})
	if err != nil && (in.Key != "" || len(outcomes) == 0) { // without a key, a retry would repeat what other shards have stored
		return nil, err
	}
	each := make([]Outcome, len(to))
	for i, c := range to {
		var ok bool
		if each[i], ok = outcomes[c]; !ok {
			each[i] = Outcome{Conversation: c.String(), Problem: a.problemOf(err)}
		}
	}
	return answer(Outcomes{each}, nil)
}

// mailing is one message for several conversations.
type mailing struct {
	From  parley.Identity
	Draft parley.Draft
	To    []parley.ConversationID
	Key   string

	// Addressees replaces the other fields in a callSent to the recipients' home.
	Addressees []addressee
}

func (a *API) sendHere(ctx context.Context, m mailing) ([]Outcome, error) { return a.mail(ctx, m, nil) }

// mail sends a mailing. With a refusal, it only looks for the messages that its key has stored before.
func (a *API) mail(ctx context.Context, m mailing, refusal error) ([]Outcome, error) {
	all := make([]letter, len(m.To))
	for i, c := range m.To {
		m.Draft.Conversation = c
		all[i] = letter{from: m.From, draft: m.Draft, err: refusal}
	}
	out, err := a.sendAll(ctx, m.Key, "send-as", all)
	if err != nil {
		return nil, err
	}
	return out.Body.Messages, nil
}
