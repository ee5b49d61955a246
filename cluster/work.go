package cluster

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/wire"
)

// job is a request that may wait for the log or for a disk.
type job struct {
	session wire.SessionID
	who     parley.Identity
	request *wire.Request
	// repeat is a send of before whose receipt must be read; request has its id
	// alone.
	repeat *parley.Draft
	turn   uint32 // of a request to watch, among those of its session
	hint   bool   // there is nothing to answer, only then to do
	then   func() // what is done behind the answer

	confirmed chan error // in a cluster: gets the result of Leadership.Confirm
}

// queue gives a job to the workers. It copies the request, whose memory is the
// caller's.
func (r *Router) queue(j job) error {
	if len(r.jobs) == cap(r.jobs) { // spare the copy; what counts is below
		r.counters.overloadedQueue.Add(1)
		return parley.Overloaded
	}
	var err error
	if j.request, err = copyRequest(j.request); err != nil {
		return err
	}
	return r.enqueue(j)
}

// queueRepeat has a worker read the receipt of an old send.
func (r *Router) queueRepeat(session wire.SessionID, who parley.Identity, id uint32, d parley.Draft) {
	r.counters.repeats.Add(1)
	d.Body = bytes.Clone(d.Body)
	if err := r.enqueue(job{session: session, who: who, request: &wire.Request{Id: id}, repeat: &d}); err != nil {
		r.refuse(session, id, err)
	}
}

func (r *Router) enqueue(j job) error {
	r.jobsMu.Lock()
	defer r.jobsMu.Unlock()
	if r.stopping {
		return parley.Stopping
	}
	u := j.who.User
	if r.shares[u].queued >= r.opts.UserQueueMax {
		r.counters.overloadedUsers.Add(1)
		return parley.Overloaded
	}
	r.beginConfirming(&j)
	select {
	case r.jobs <- j:
		s := r.shares[u]
		s.queued++
		r.shares[u] = s
		return nil
	default:
		r.counters.overloadedQueue.Add(1)
		return parley.Overloaded
	}
}

// share is what one user has of the queue and of the workers.
type share struct {
	queued  int
	running int
	held    []job // of the queued ones, those that wait until one of his own is done
}

// mayRun reports whether a job that a worker has taken may run: a user has a quarter of the workers at once. One more
// waits for his others.
func (r *Router) mayRun(j *job) bool {
	r.jobsMu.Lock()
	defer r.jobsMu.Unlock()
	s := r.shares[j.who.User]
	may := s.running < max(r.opts.Workers/4, 1)
	if may {
		s.queued, s.running = s.queued-1, s.running+1
	} else {
		s.held = append(s.held, *j)
	}
	r.shares[j.who.User] = s
	return may
}

// another is the job of a user that waited for one that is done now, if there is one.
func (r *Router) another(u parley.UserID) (j job, ok bool) {
	r.jobsMu.Lock()
	defer r.jobsMu.Unlock()
	s := r.shares[u]
	if ok = len(s.held) > 0; ok {
		j, s.held, s.queued = s.held[0], s.held[1:], s.queued-1
	} else {
		s.running--
	}
	if r.shares[u] = s; s.queued == 0 && s.running == 0 {
		delete(r.shares, u)
	}
	return j, ok
}

// copyRequest copies a request by its bytes. (proto.Clone would share the
// strings, and those point into the memory of the socket.)
func copyRequest(q *wire.Request) (*wire.Request, error) {
	b, err := q.MarshalVT()
	if err != nil {
		return nil, fmt.Errorf("copy request: %w", err)
	}
	c := &wire.Request{}
	if err := c.UnmarshalVT(b); err != nil {
		return nil, fmt.Errorf("copy request: %w", err)
	}
	return c, nil
}

// work carries out jobs until there are no more.
func (r *Router) work() {
	for j := range r.jobs {
		for runs := r.mayRun(&j); runs; j, runs = r.another(j.who.User) {
			r.do(&j)
		}
	}
}

func (r *Router) do(j *job) {
	if !j.hint {
		m, err := r.carryOut(r.context, j)
		if err != nil {
			r.refuse(j.session, j.request.Id, err)
		} else {
			r.reply(j.session, j.request.Id, m)
		}
	}
	if j.then != nil {
		j.then()
	}
	r.sockets.Flush()
}

// carryOut is the answer to a request.
func (r *Router) carryOut(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	if err := j.awaitConfirmation(ctx); err != nil {
		return nil, err
	}
	q, who := j.request, j.who
	switch {
	case j.repeat != nil:
		return r.receipt(ctx, who, j.repeat)
	case q.Typing != nil:
		return r.carryOutTyping(ctx, j)
	case q.Acknowledge != nil:
		return r.acknowledge(ctx, who, q.Acknowledge)
	case q.History != nil:
		return r.history(ctx, who, q.History)
	case q.Sync != nil:
		return r.sync(ctx, who, q.Sync)
	case q.Create != nil:
		return r.create(ctx, who, q.Create)
	case q.Members != nil:
		return r.members(ctx, who, q.Members)
	case q.ChangeMembers != nil:
		return r.changeMembers(ctx, who, q.ChangeMembers)
	case q.SetRole != nil:
		return r.setRole(ctx, who, q.SetRole)
	case q.Prefer != nil:
		return r.prefer(ctx, who, q.Prefer)
	case q.State != nil && len(q.State.Conversation) == 0:
		c, err := chat.FindExternal(ctx, r.service, who.Tenant, q.State.ExternalId)
		if err != nil {
			return nil, err
		}
		return r.getState(ctx, who, c[:])
	case q.State != nil:
		return r.getState(ctx, who, q.State.Conversation)
	case q.FindSent != nil:
		return r.findSent(ctx, who, q.FindSent)
	case q.Group != nil:
		return groupRequestsOf(r).get(ctx, who, q.Group)
	case q.GroupLog != nil:
		return groupRequestsOf(r).log(ctx, j)
	case q.Commit != nil:
		return done(groupRequestsOf(r).commit(ctx, j))
	case q.Rename != nil:
		return r.rename(ctx, who, q.Rename)
	}
	if m, ok, err := r.carryOutMore(ctx, who, q); ok {
		return m, err
	}
	return r.carryOutPeople(ctx, j)
}

// carryOutPeople is the answer to a request about presence, devices or profiles.
func (r *Router) carryOutPeople(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	q, who := j.request, j.who
	switch {
	case q.Presence != nil:
		return r.getPresence(ctx, j)
	case q.Watch != nil:
		return r.watch(ctx, j)
	case q.Devices != nil:
		return r.listDevices(j)
	case q.RevokeDevice != nil:
		return r.revokeDevice(ctx, j)
	case q.PublishKeys != nil:
		return r.keys.publish(ctx, j)
	case q.ClaimKeys != nil:
		return r.keys.claim(ctx, j)
	case q.SetPush != nil:
		return done(pushRequests{r.opts.Push, r.sockets}.set(ctx, j))
	case q.Push != nil:
		return pushRequests{r.opts.Push, r.sockets}.get(j), nil
	case q.Profiles != nil:
		r.shareTelling(j)
		return r.getProfiles(who, q.Profiles)
	case q.SetProfile != nil:
		return r.setProfile(ctx, j)
	case q.SearchUsers != nil:
		if err := r.beginSearch(ctx, false); err != nil {
			return nil, err
		}
		defer func() { <-r.searches }()
		return searchUsers(ctx, r.service, who, q.SearchUsers)
	}
	return nil, fmt.Errorf("%w: request is empty or of an unknown type", parley.BadRequest)
}

// done is the answer to a change, or its error.
func done(err error) (*wire.ServerMessage, error) {
	return &wire.ServerMessage{Done: &wire.Done{}}, err
}

func (r *Router) receipt(ctx context.Context, who parley.Identity, d *parley.Draft) (*wire.ServerMessage, error) {
	first, err := r.service.Repeated(ctx, who, d, false, 0)
	return &wire.ServerMessage{Sent: &wire.Sent{Seq: uint64(first.Seq), At: first.At.UnixMicro()}}, err
}

// findSent may read all of a conversation, and who asks chooses how often. So
// only some of the workers search at once, and the others are there for the rest.
func (r *Router) findSent(ctx context.Context, who parley.Identity, q *wire.FindSent) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	if err := r.beginSearch(ctx, false); err != nil {
		return nil, err
	}
	defer func() { <-r.searches }()
	m, err := r.service.Sent(ctx, who, c, parley.StreamID(q.Stream), parley.Number(q.Number))
	return &wire.ServerMessage{Sent: &wire.Sent{Seq: uint64(m.Seq), At: m.At.UnixMicro()}}, err
}

// beginSearch takes a place among the searches, which the caller gives back. Where there is
// none it waits, or refuses.
func (r *Router) beginSearch(ctx context.Context, wait bool) error {
	select {
	case r.searches <- struct{}{}:
		return nil
	default:
	}
	if !wait {
		return fmt.Errorf("%w: limit of %d concurrent searches reached; retry later", parley.Overloaded, cap(r.searches))
	}
	select {
	case r.searches <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *Router) acknowledge(ctx context.Context, who parley.Identity, q *wire.Acknowledge) (*wire.ServerMessage, error) {
	acks := make([]chat.Acknowledgement, len(q.Marks))
	for i, m := range q.Marks {
		var err error
		if acks[i], err = acknowledgementOf(m); err != nil {
			return nil, err
		}
	}
	return done(r.service.Acknowledge(ctx, who, acks...))
}

// pageBytesMax bounds the bodies and reactions in a page of history; a page holds one
// message at least. It keeps a page within a session's outbox.
const pageBytesMax = 128 << 10

func (r *Router) history(ctx context.Context, who parley.Identity, q *wire.History) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	want := parley.SeqRange{From: parley.Seq(max(q.From, 1)), To: parley.Seq(q.To)}
	if q.To == 0 {
		want.To = ^parley.Seq(0)
	}
	limit := parley.Seq(q.Limit)
	if limit == 0 || limit > chat.PageMax {
		limit = chat.PageMax
	}
	var page chat.Page
	if q.Backward {
		page, err = r.service.Latest(ctx, who, c, want, int(limit))
	} else {
		want.To = min(want.To, want.From+limit-1)
		page, err = r.service.History(ctx, who, c, want, false)
	}
	if err != nil {
		return nil, err
	}
	shorten(&page, pageBytesMax, q.Backward)
	return &wire.ServerMessage{Page: r.wirePage(c, &page)}, nil
}

func (r *Router) sync(ctx context.Context, who parley.Identity, q *wire.Sync) (*wire.ServerMessage, error) {
	limit := int(q.Limit)
	if limit <= 0 || limit > chat.SyncMax {
		limit = chat.SyncMax
	}
	return fitted(limit, func(limit int) (*wire.ServerMessage, error) { return r.syncPage(ctx, who, q.Cursor, limit) })
}

// statesBytesMax keeps a page of conversations within a session's outbox, even if the JSON
// subprotocol spells every byte with six.
const statesBytesMax = 160 << 10

// fitted reads a page again with a lower limit while it is too large.
func fitted(limit int, page func(limit int) (*wire.ServerMessage, error)) (*wire.ServerMessage, error) {
	for ; ; limit /= 2 {
		if m, err := page(limit); err != nil || limit == 1 || m.SizeVT() <= statesBytesMax {
			return m, err
		}
	}
}

func (r *Router) syncPage(ctx context.Context, who parley.Identity, cursor []byte, limit int) (*wire.ServerMessage, error) {
	listener := r.audience.begin(who.User)
	page, err := r.service.SyncLive(ctx, who, cursor, limit, func(channels []parley.ConversationID) {
		r.audience.take(who.User, listener, channels)
	})
	r.audience.end(who.User, listener)
	if err != nil {
		return nil, err
	}
	out := &wire.SyncPage{
		Cursor: page.Cursor, More: page.More, Authoritative: page.Authoritative,
		Incarnation: uint64(page.Incarnation), States: make([]*wire.State, len(page.Conversations)),
	}
	for i := range page.Conversations {
		out.States[i] = &wire.State{Conversation: page.Conversations[i].Conversation[:]}
		r.fillState(out.States[i], &wire.Member{}, &page.Conversations[i])
	}
	return &wire.ServerMessage{SyncPage: out}, nil
}

func (r *Router) create(ctx context.Context, who parley.Identity, q *wire.Create) (*wire.ServerMessage, error) {
	n, names := chat.Creation{Kind: parley.Group, Title: q.Title, Metadata: q.Metadata, Key: q.Key}, q.Members
	switch {
	case q.Peer != "" && (q.Title != "" || len(q.Members) > 0 || q.Channel) || q.Channel && len(q.Members) > 0:
		return nil, fmt.Errorf("%w: set peer for a direct conversation, title and members for a group, or title for a channel", parley.BadRequest)
	case q.Channel:
		n.Kind = parley.Channel
	case q.Peer != "":
		n.Kind, names = parley.Direct, []string{q.Peer}
	}
	var err error
	if n.Users, err = r.service.Users(who.Tenant, names); err != nil {
		return nil, err
	}
	c, err := chat.Create(ctx, r.service, who, n)
	if err != nil {
		return nil, err
	}
	return r.getState(ctx, who, c[:])
}

func (r *Router) getState(ctx context.Context, who parley.Identity, conversation []byte) (*wire.ServerMessage, error) {
	c, err := conversationOf(conversation)
	if err != nil {
		return nil, err
	}
	st, err := r.service.State(ctx, who, c)
	if err != nil {
		return nil, err
	}
	out := &wire.State{Conversation: conversation}
	r.fillState(out, &wire.Member{}, &st)
	if st.Kind != parley.Direct {
		out.Description, err = r.service.Description(ctx, who, c)
	}
	return &wire.ServerMessage{State: out}, err
}

func (r *Router) members(ctx context.Context, who parley.Identity, q *wire.ListMembers) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	list, err := r.service.Members(ctx, who, c)
	if err != nil {
		return nil, err
	}
	out := &wire.Members{Members: make([]*wire.Member, len(list))}
	for i := range list {
		out.Members[i] = &wire.Member{}
		r.fillMember(out.Members[i], &list[i])
	}
	return &wire.ServerMessage{Members: out}, nil
}

// removesMax bounds the members that one request removes: each is a command.
const removesMax = 500

// changeMembers adds, then removes. A refusal ends it; what was done before
// stays.
func (r *Router) changeMembers(ctx context.Context, who parley.Identity, q *wire.ChangeMembers) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	if len(q.Add)+len(q.Remove) == 0 || len(q.Remove) > removesMax {
		return nil, fmt.Errorf("%w: request adds %d members and removes %d; it must change at least one and remove at most %d", parley.BadRequest, len(q.Add), len(q.Remove), removesMax)
	}
	added, err := r.service.Users(who.Tenant, q.Add)
	if err != nil {
		return nil, err
	}
	removed, err := r.service.Users(who.Tenant, q.Remove)
	if err != nil {
		return nil, err
	}
	if len(added) > 0 {
		if err := r.service.Add(ctx, who, c, added...); err != nil {
			return nil, err
		}
	}
	for _, u := range removed {
		if err := r.service.Remove(ctx, who, c, u); err != nil {
			return nil, err
		}
	}
	return done(nil)
}

func (r *Router) setRole(ctx context.Context, who parley.Identity, q *wire.SetRole) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	if q.Role < wire.Role_ROLE_MEMBER || q.Role > wire.Role_ROLE_OWNER {
		return nil, fmt.Errorf("%w: invalid role %d", parley.BadRequest, q.Role)
	}
	users, err := r.service.Users(who.Tenant, []string{q.User})
	if err != nil {
		return nil, err
	}
	return done(r.service.SetRole(ctx, who, c, users[0], parley.Role(q.Role)))
}

func (r *Router) rename(ctx context.Context, who parley.Identity, q *wire.Rename) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	return done(r.service.Rename(ctx, who, c, q.Title))
}

func (r *Router) prefer(ctx context.Context, who parley.Identity, q *wire.Prefer) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	if q.MuteUntil == nil && q.MarkUnread == nil && q.Archive == nil && q.Pin == nil {
		return nil, fmt.Errorf("%w: request sets no preference", parley.BadRequest)
	}
	if q.MuteUntil != nil {
		until := time.Time{}
		if *q.MuteUntil > 0 {
			until = time.UnixMicro(*q.MuteUntil)
		}
		if err := r.service.Mute(ctx, who, c, until); err != nil {
			return nil, err
		}
	}
	if q.MarkUnread != nil {
		if err := r.service.MarkUnread(ctx, who, c, *q.MarkUnread); err != nil {
			return nil, err
		}
	}
	if q.Archive != nil {
		if err := r.service.Archive(ctx, who, c, *q.Archive); err != nil {
			return nil, err
		}
	}
	if q.Pin != nil {
		if err := r.service.Pin(ctx, who, c, *q.Pin); err != nil {
			return nil, err
		}
	}
	return done(nil)
}
