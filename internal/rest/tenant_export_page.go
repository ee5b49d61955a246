package rest

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/extract"
)

// A page ends once it has passed one of these.
const (
	exportRecordsMax = 1000 // members, and sequence numbers
	exportBytesMax   = 512 << 10
)

// exportCursor is how far the export of a conversation has come.
type exportCursor struct {
	Last  parley.Seq    // at the first page, so that the messages are not newer than the members
	Next  parley.Seq    // 0 while there are more members
	After parley.UserID // the last member so far
}

type exportPageInput struct {
	OfConversation
	Cursor string `query:"cursor" doc:"Cursor from the previous page. Omit it for the first page."`
}

// pageExport fills one page.
type pageExport struct {
	api    *API
	tenant parley.TenantID
	id     parley.ConversationID
	source *extract.Conversation
	names  *exportNames

	at             exportCursor
	records, bytes int
	out            ConversationExport
}

func (a *API) exportPageOf(ctx context.Context, tenant parley.TenantID, in *exportPageInput) (*content[ConversationExport], error) {
	key, err := a.keyOf(ctx)
	if err == nil {
		err = key.authorize(exportOperation, auth.ScopeConversations) // for the bans and the settings
	}
	if err != nil {
		return nil, err
	}
	p := pageExport{api: a, tenant: tenant, id: in.id(), names: a.newNames(), out: ConversationExport{LeftOut: map[string]int{}}}
	if in.Cursor != "" {
		b, err := cursorOf(in.Cursor)
		if n, short := binary.Decode(b, binary.LittleEndian, &p.at); err != nil || short != nil || n != len(b) {
			return nil, errListCursor
		}
	}
	p.source, err = extract.Open(ctx, a.service.Engine(), tenant, p.id, a.safeNow(), chat.SettingsOf(a.service).Retention)
	if err == nil {
		err = openRecordOf(ctx).add(ctx, p.id)
	}
	if err == nil && in.Cursor == "" {
		err = p.begin(ctx)
	}
	if err == nil && p.at.Next == 0 {
		err = p.addMembers(ctx)
	}
	for err == nil && !p.isLast() && !p.isFull() {
		err = p.addMessages(ctx)
	}
	if err == nil && !p.isLast() {
		var b []byte
		b, err = binary.Append(nil, binary.LittleEndian, p.at)
		p.out.Cursor = cursorText(b)
	}
	p.out.Accounts = p.names.accounts()
	return answer(p.out, err)
}

// safeNow returns the time by which messages expire.
func (a *API) safeNow() time.Time {
	if a.opts.Clock != nil {
		return a.opts.Clock.Safe()
	}
	return time.Now()
}

func (p *pageExport) isFull() bool { return p.records >= exportRecordsMax || p.bytes >= exportBytesMax }

func (p *pageExport) isLast() bool { return p.at.Next > min(p.at.Last, p.source.Last) }

func (p *pageExport) leaveOut(n int, what string) {
	if n > 0 {
		p.out.LeftOut[what] += n
	}
}

func (p *pageExport) begin(ctx context.Context) error {
	p.at.Last = p.source.Last
	inspected, err := p.api.inspectHere(ctx, inspection{Tenant: p.tenant, Conversations: []parley.ConversationID{p.id}})
	if err != nil {
		return err
	}
	c := &inspected[0]
	c.Members, c.Last, c.Version = []Member{}, uint64(p.source.Last), uint64(p.source.Row.Version())
	if p.source.HidesMetadata() {
		c.Metadata = ""
		p.leaveOut(1, "metadata of a direct conversation that a block hides from one user")
	}
	p.leaveOut(p.source.Former(), "former members' access to the messages of their time")
	for _, u := range p.source.Row.Silenced(p.api.safeNow().UnixMicro()) {
		if isMember, err := p.source.IsMember(ctx, u); err != nil {
			return err
		} else if !isMember {
			p.leaveOut(1, "silences of users who have left")
		}
	}
	p.out.Conversation, p.out.Bans = c, &Bans{[]string{}, map[string]time.Time{}}
	if p.id.IsDirect() {
		return nil
	}
	ends, err := p.api.admin(p.tenant).BanEnds(ctx, p.id)
	if err == nil {
		err = p.names.load(ctx, slices.Collect(maps.Keys(ends))...)
	}
	for u, end := range ends {
		name := p.names.of(u)
		if name == "" {
			continue
		}
		p.out.Bans.Users = append(p.out.Bans.Users, name)
		if !end.IsZero() {
			p.out.Bans.Until[name] = end
		}
	}
	slices.Sort(p.out.Bans.Users)
	return err
}

func (p *pageExport) addMembers(ctx context.Context) error {
	var members []*extract.Member
	var users []parley.UserID
	p.at.Next = p.source.Row.Floor() + 1
	for m, err := range p.source.Members(ctx, p.at.After) {
		if err != nil {
			return err
		}
		if p.records%100 == 0 {
			yield.Turn()
		}
		members, users, p.at.After = append(members, m), append(users, m.User), m.User
		p.records++
		p.bytes += 32 * (len(m.Gaps) + len(m.Hidden) + len(m.Reactions))
		if p.isFull() {
			p.at.Next = 0
			break
		}
	}
	if err := p.names.load(ctx, users...); err != nil {
		return err
	}
	for _, m := range members {
		out := ExportedMember{
			User: p.names.of(m.User), Role: m.Role.String(), Read: uint64(m.Read), Gaps: seqRanges(m.Gaps), Hidden: seqRanges(m.Hidden),
			ReadConcealed: m.ReadConcealed, MutedUntil: m.MutedUntil, SilencedUntil: m.SilencedUntil,
			Archived: m.Archived, Pinned: m.Pinned, MarkedUnread: m.MarkedUnread,
		}
		for _, r := range m.Reactions {
			out.Reactions = append(out.Reactions, ExportedReaction{Seq: uint64(r.Seq), Emoji: r.Emoji})
		}
		if out.User != "" {
			p.out.Members = append(p.out.Members, out)
		}
	}
	return nil
}

func seqRanges(ranges []parley.SeqRange) (out []SeqRange) {
	for _, r := range ranges {
		out = append(out, SeqRange{uint64(r.From), uint64(r.To)})
	}
	return out
}

func (p *pageExport) addMessages(ctx context.Context) error {
	yield.Turn()
	page, err := p.api.service.InspectMessages(ctx, p.tenant, p.id, parley.SeqRange{From: p.at.Next, To: p.at.Last}, chat.PageMax, false)
	if err != nil {
		return err
	}
	p.records += chat.PageMax
	p.at.Next = page.Range.To + 1
	for i := range page.Items {
		m := &page.Items[i].Message
		if page.Items[i].Withheld != 0 || m.Event != nil {
			continue
		}
		if p.bytes >= exportBytesMax {
			p.at.Next = m.Seq
			return nil
		}
		p.bytes += page.Items[i].Bytes()
		if err := p.addMessage(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

func (p *pageExport) addMessage(ctx context.Context, m *parley.Message) error {
	d, err := p.source.Details(ctx, m)
	if err != nil || d.Gone {
		return err
	}
	users := slices.Concat([]parley.UserID{m.From}, m.Mentions, d.HiddenFrom)
	for _, r := range d.Reactions {
		users = append(users, r.User)
	}
	for _, v := range d.Votes {
		users = append(users, v.User)
	}
	p.bytes += 32 * len(users)
	switch err := p.names.load(ctx, users...); {
	case err != nil:
		return err
	case d.Encrypted:
		p.leaveOut(1, "encrypted messages")
	case p.names.erasing[m.From]:
		p.leaveOut(1, "messages of users whose erasure is unfinished or waits for a hold")
	case len(m.Body)+len(m.Media)+len(m.Metadata) == 0 || m.Streaming:
		p.leaveOut(1, "empty messages, and streamed replies that are not finished")
	default:
		p.out.Messages = append(p.out.Messages, p.entry(m, &d))
	}
	return nil
}

func (p *pageExport) entry(m *parley.Message, d *extract.Details) ExportedEntry {
	out := ExportedEntry{
		Seq: uint64(m.Seq), From: p.names.of(m.From), At: m.At, Kind: m.Kind.String(), Attached: attachedOf(m.Kind, m.Body),
		ReplyTo: uint64(m.ReplyTo), Thread: uint64(m.Thread), ThreadOnly: m.ThreadOnly, Forwarded: m.Forwarded, Markdown: m.Markdown,
		Notice: m.Notice, Mentions: p.namesOf(m.Mentions), MentionsEveryone: m.MentionsEveryone, Metadata: Metadata(m.Metadata),
		Card: Card(m.Card), Edited: m.EditedAt, Pinned: d.Pinned, Timer: d.Timer, Expires: d.Expires, HiddenFrom: p.namesOf(d.HiddenFrom),
	}
	out.Text, out.Data = textOrData(m.Kind, m.Body)
	if !m.Imported.IsZero() {
		out.At = m.Imported
	}
	for _, id := range m.Media {
		out.Media = append(out.Media, id.String())
	}
	for _, r := range m.Reactions {
		out.ReactionCount += r.Count
	}
	for _, r := range d.Reactions {
		if name := p.names.of(r.User); name != "" {
			out.Reactions = append(out.Reactions, ExportedReaction{User: name, Emoji: r.Emoji})
		}
	}
	if d.Unseen {
		p.leaveOut(1, "votes and pins that a block hides from one user")
	}
	closed := annotationOf(&m.Amended, parley.AnnotationPollClosed) != nil
	if d.Totals.Count == 0 && !closed {
		return out
	}
	out.Poll = &ExportedPoll{PollTotals: PollTotals{Voters: uint32(d.Totals.Count)}, Closed: closed}
	for _, tally := range d.Totals.Tallies {
		out.Poll.Totals = append(out.Poll.Totals, uint32(tally.Count))
	}
	for _, v := range d.Votes {
		if name := p.names.of(v.User); name != "" {
			out.Poll.Votes = append(out.Poll.Votes, ExportedVote{name, v.Options})
		}
	}
	return out
}

// namesOf leaves out erased users.
func (p *pageExport) namesOf(users []parley.UserID) (names []string) {
	for _, u := range users {
		if name := p.names.of(u); name != "" {
			names = append(names, name)
		}
	}
	return names
}
