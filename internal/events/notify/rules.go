package notify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/events/push"
)

// burstMax is how many of a job's newest messages are read.
const burstMax = 2000

// message is one that somebody may be notified of.
type message struct {
	seq      parley.Seq
	thread   parley.Seq // the root, if it is a thread-only reply
	at       time.Time
	author   *chat.UserInfo
	mentions []parley.UserID
	answered []parley.UserID // if it is a call: who has joined or declined
	everyone bool            // is mentioned
	preview  func() string   // nil with encrypts

	encrypts  bool // it is the system message that turns encryption on, and is only for users without keys
	byBackend bool // the backend turned it on, so there is no author
}

// page is the planning of a job for some users. It reads the messages once, when the first
// user needs them. The next page reads them again, and so sees edits and deletions.
type page struct {
	*Planner
	job     job
	overdue bool // job.messages are those that have stayed unread
	read    bool
	silent  error               // reading needed a shard that is down
	recent  []message           // newest first
	gone    map[parley.Seq]bool // of the messages that slots show
}

// plan drafts the notifications of a job for some users.
func (p *Planner) plan(ctx context.Context, j *job, users []parley.UserID) {
	g, overdue := page{Planner: p, job: *j}, page{Planner: p, job: *j, overdue: true}
	overdue.job.messages, overdue.job.author = j.overdue, parley.UserID{}
	for _, u := range users {
		who := parley.Identity{Tenant: j.tenant, User: u}
		var err error
		if j.recount {
			p.badgeChanged(u)
		}
		if j.messages.To != 0 && u != j.author {
			err = g.notify(ctx, who)
		}
		if err == nil && j.overdue.To != 0 {
			err = overdue.notify(ctx, who)
		}
		if err == nil && j.gone != 0 {
			err = g.recheck(ctx, who)
		}
		if err != nil {
			p.failed(ctx, err, u, &delay{job: *j})
		}
	}
}

// recipient returns a user with those of their devices that can be notified.
func (p *Planner) recipient(ctx context.Context, u parley.UserID) (r recipient, _ error) {
	if p.shards != nil {
		var answered bool
		r, answered = p.shards.known[u]
		if !answered {
			return r, errHome
		}
		r.Devices = slices.Clone(r.Devices)
	} else {
		r.Devices = p.addresses.Of(u)
		if len(r.Devices) > 0 {
			infos, err := chat.DirectoryOf(p.service).Get(ctx, u)
			if err != nil {
				return r, err
			}
			r.info, r.Keyless = infos[0], !chat.KeysOf(p.service).HasKeys(u)
		}
	}
	r.Devices = slices.DeleteFunc(r.Devices, func(t chat.PushTarget) bool { return p.opts.Now().Sub(t.Registered) > addressLife })
	return r, nil
}

// notify drafts a notification for the job's messages, or else has the user's badge checked.
func (g *page) notify(ctx context.Context, who parley.Identity) error {
	r, err := g.recipient(ctx, who.User)
	if err != nil || len(r.Devices) == 0 {
		return err
	}
	to, ok, err := g.recipients.Find(ctx, who, g.job.conversation)
	if !ok {
		return err
	}
	drafted := len(g.draft.out)
	err = g.alert(ctx, &r, &to)
	if len(g.draft.out) == drafted && !g.overdue && !to.Muted && (to.Unread > 0 || to.Threads > 0) {
		g.badgeChanged(who.User)
	}
	return err
}

// alert drafts a notification if the user lacks one of the job's messages, or if they are overdue,
// has received one and not read it.
func (g *page) alert(ctx context.Context, r *recipient, to *chat.Recipient) error {
	c, seen := g.job.conversation, to.Received
	if g.overdue {
		seen = waitingFor(to).First() - 1
	}
	after := max(seen, g.showing(slot{r.info.ID, c}).seq)
	if after >= g.job.messages.To || (g.overdue && to.Received < g.job.messages.From) {
		return nil
	}
	if err := g.load(ctx); err != nil {
		return err
	}
	m, mentioned := g.choose(r, to, after)
	if m == nil {
		return nil
	}
	subject, profile := m.author.Subject, m.author.Profile
	content := push.Content{Type: push.TypeMessage, Seq: uint64(m.seq), From: subject, Unread: to.Unread, Mention: mentioned}
	content.FromName, content.Thread = shorten(cmp.Or(profile.Name, subject), authorMax), uint64(m.thread)
	content.Total = to.Unread + rules.UnreadReplies(to.UnreadThreads())
	if !c.IsDirect() && chat.DirectoryOf(g.service).BlocksDigest(ctx, r.info.ID) != 0 { // only the state leaves out blocked authors
		if st, err := g.service.State(ctx, parley.Identity{Tenant: r.info.Tenant, User: r.info.ID}, c); err == nil {
			content.Total = st.TotalUnread()
		}
	}
	line := ""
	if !m.encrypts {
		line = m.preview()
	}
	content.Title, content.Body = titleAndBody(c, to.Title, cmp.Or(profile.Name, subject), line)
	if m.encrypts {
		content.Title, content.Body = cmp.Or(content.Title, encryptedTitle), encryptedBody
	}
	if err := g.add(ctx, r, c, content, m.at.Add(min(cmp.Or(to.Lifetime, ageMax), ageMax))); err != nil {
		return err
	}
	g.draft.shown[slot{r.info.ID, c}] = display{seq: m.seq, thread: m.thread, muted: to.Muted, visible: true, known: true}
	return nil
}

// choose returns the newest message after a sequence that the user is to be notified of, or
// nil, and whether any such message mentions them.
func (g *page) choose(to *recipient, state *chat.Recipient, after parley.Seq) (newest *message, mentioned bool) {
	for i := 0; i < len(g.recent) && g.recent[i].seq > after; i++ {
		m := &g.recent[i]
		switch mentions := m.everyone || slices.Contains(m.mentions, to.info.ID); {
		case !waitingFor(state).Has(m.thread, m.seq), slices.Contains(m.answered, to.info.ID):
		case !mentions && (state.Muted || newest != nil), m.encrypts && !to.Keyless:
		case !accepts(&to.info, m.author) && !m.byBackend:
		case mentions:
			return cmp.Or(newest, m), true
		default:
			newest = m
		}
	}
	return newest, false
}

func waitingFor(to *chat.Recipient) rules.Waiting {
	return rules.Waiting{Read: to.Read, Threads: to.UnreadThreads()}
}

// accepts reports whether a user is to be notified of an author's messages: the author is
// somebody else, is not blocked by the user, and is not erased.
func accepts(to, author *chat.UserInfo) bool {
	return author.ID != to.ID && author.Subject != "" && !author.Retired && !to.HasBlocked(author.ID)
}

// load reads the job's messages, unless the page has tried that already.
func (g *page) load(ctx context.Context) (err error) {
	if !g.read {
		g.read = true
		g.recent, err = g.readMessages(ctx)
		if g.shards != nil && (errors.Is(err, parley.Unavailable) || errors.Is(err, context.DeadlineExceeded)) {
			g.silent = g.shards.lookupFailed()
		}
	}
	return cmp.Or(g.silent, err)
}

// readMessages returns the job's messages as they are now, without those that notify nobody.
func (g *page) readMessages(ctx context.Context) (list []message, err error) {
	want, oldest := g.job.messages, g.opts.Now().Add(-ageMax)
	if want.Len() > burstMax {
		want.From = want.To - burstMax + 1
	}
	if g.shards != nil { // the authors' names may be in a shard that is down
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, g.shards.readTimeout(g.job.author))
		defer cancel()
	}
	for !want.Empty() {
		read, err := g.service.InspectMessages(ctx, g.job.tenant, g.job.conversation, want, chat.PageMax, true)
		if err != nil || read.Range.Empty() {
			return list, err
		}
		from := make([]parley.UserID, len(read.Items))
		for i := range from {
			from[i] = read.Items[i].Message.From
		}
		authors, err := chat.DirectoryOf(g.service).Get(ctx, from...)
		if err != nil {
			return list, err
		}
		for i := len(read.Items) - 1; i >= 0; i-- {
			m := &read.Items[i].Message
			switch {
			case !exists(&read.Items[i]), continuesCall(m):
			case read.Room && !m.Notice && !slices.Contains(read.Staff, m.From):
			case m.Event != nil && m.Event.Type == parley.EventEncrypted && m.At.After(oldest):
				list = append(list, message{seq: m.Seq, at: m.At, author: &authors[i], encrypts: true, byBackend: m.From.IsZero()})
			case rules.Alerts(m, oldest):
				list = append(list, message{
					seq: m.Seq, at: m.At, author: &authors[i], mentions: m.Mentions, everyone: m.MentionsEveryone,
					preview: lazyPreview(m.Kind, m.Body, m.Markdown), thread: rules.WaitsIn(&m.Extras), answered: answersOf(m),
				})
			}
		}
		want.To = read.Range.From - 1
	}
	return list, nil
}

func exists(it *chat.Item) bool { return it.Withheld == 0 && !it.Message.Deleted }
