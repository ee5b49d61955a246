package verify

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wal"
)

// Model is the rules of chat over plain lists: slow, and easy to believe. It is
// the judge of what the server derives.
type Model struct {
	Conversations map[parley.ConversationID]*Conversation
	Users         map[string]parley.UserID // by tenant and subject
	Retired       map[parley.UserID]bool   // users whose erasure has begun and not ended
	Suspended     map[parley.UserID]bool
	Outbox        Outbox
	settings      map[parley.PartitionID]Settings
	rules         map[parley.PartitionID]uint32  // the rules version, if it is above 1
	recorded      uint32                         // the rules version in the catalogue
	reports       map[parley.TenantID]parley.Seq // how many there are
	replies       map[parley.PartitionID][]openReply
	closedEdges   map[parley.TenantID][]parley.Seq // see closeReport.apply
	taken         map[parley.UserID]bool
	tombstones    map[parley.ConversationID]tombstone
	purges        map[parley.PartitionID]map[parley.ConversationID]parley.Seq // the next message of each
	partitions    int                                                         // of the store; 0: not known

	// past says that messages of segments are folded. What was decided by rows of their
	// day (settings, invitations, who followed) was allowed then.
	past bool

	suspendedUntil map[parley.UserID]int64
}

// Conversation is everything that ever happened in one.
type Conversation struct {
	Tenant      parley.TenantID
	Kind        parley.ConversationKind
	Policy      parley.Policy
	Title       string
	Description string
	Picture     string
	Metadata    string
	ExternalID  string
	Dormant     bool      // a direct conversation that exists only to hold a block
	Closed      bool      // a direct conversation with an erased user
	Timer       uint32    // seconds after which messages disappear that are sent now; 0: never
	Messages    []Message // of sequence 1, 2, 3, …
	Members     map[parley.UserID]*Member
	Amendments  map[parley.Seq]*Amendment
	Followers   map[parley.UserID]*Follower // of a channel, those too who do no longer
	Invitations []Invitation
	Banned      map[parley.UserID]bool
	Encryption  *Encryption // nil unless it is end-to-end encrypted

	BackendOwned bool
	Controls     parley.Controls
	Silenced     map[parley.UserID]int64 // when each silence ends; some may have lapsed

	backendSilenced map[parley.UserID]int64 // those of Silenced that the backend has set
	leaveByBackend  bool                    // the backend has restricted leaving, under rules version 7

	banEnds    map[parley.UserID]int64 // of those in Banned whose ban has one; it may have passed
	notices    Member                  // has only the streams, which all notices share
	lastNotice parley.Seq

	writers   map[parley.UserID]*Member // only the streams, of followers who never had a role
	staffBans map[parley.UserID]bool    // those in Banned whom the backend has not banned

	own      map[parley.UserID][]parley.Seq // who sent which of those that count
	mentions map[parley.UserID][]parley.Seq // which mention him

	hasShares bool                           // its replies may be of rules version 7
	namedIn   map[parley.Seq][]parley.UserID // whom the replies in segments mention by name
	edits     map[parley.Seq]parley.Seq      // how many there were, by block of messages
	deleted   []parley.Seq                   // or expired, in the order in which they did
	erased    map[parley.Seq]bool            // whose bodies have left the disk

	created  int64
	deletion *deletion // nil unless it is a direct conversation that was deleted

	metadataUnknown bool // the creation of a direct conversation is not stored in segments

	withheldFrom parley.UserID // blocked the creator of a direct conversation, and is not shown its metadata

	listings []annotationKey // the newest first
	threads  map[parley.Seq]*thread
	threaded bool // it has had a reply
	lastOwn  map[parley.UserID]parley.Seq

	claims claims
}

// Message is what the model keeps of a message.
type Message struct {
	Index  uint64
	From   parley.UserID
	Stream parley.StreamID // 0 for a system message
	Number parley.Number
	Hash   uint32
	Kind   parley.Kind
	At     int64
	Counts bool

	ordinal parley.Ordinal // how many count up to it
	timer   uint32         // under which it came

	placeholder bool // of a streamed reply
	notice      bool
	threadOnly  bool
	root        parley.Seq
}

// Member is a user's place.
type Member struct {
	Role      parley.Role // 0: gone
	Belongs   []parley.SeqRange
	Delivered parley.Seq
	Read      parley.Seq
	Unread    bool
	Archived  bool
	Pinned    bool
	Blocked   bool // by him: the other one
	Concealed bool // the peer is not shown the read watermark
	TookPart  bool // the flag only, which version 1 never sets
	Erased    bool
	Muted     int64
	Hidden    []parley.SeqRange // that he has deleted for himself

	streams   []stream // the longest unused first
	forgotten uint32

	partUnknown bool // TookPart depends on the rules version of a stored message

	unreadReplies map[parley.Seq][]parley.Seq // by root; no list is empty
	replyMentions map[parley.Seq]int          // how each mentions the member; only those in unreadReplies count

	claims memberClaims
}

type stream struct {
	id   parley.StreamID
	last parley.Number
	seq  parley.Seq
	hash uint32
}

var (
	defaultSettings = Settings{BodyMax: 60 << 10, GroupMax: 500, FanoutMax: 50}
	noSettings      = Settings{BodyMax: math.MaxUint32, GroupMax: math.MaxUint16, FanoutMax: math.MaxUint16}
)

// NewModel is a store in which nothing has happened.
func NewModel() *Model {
	return &Model{
		Conversations: make(map[parley.ConversationID]*Conversation),
		Users:         make(map[string]parley.UserID),
		Retired:       make(map[parley.UserID]bool),
		Suspended:     make(map[parley.UserID]bool),
		tombstones:    make(map[parley.ConversationID]tombstone),
		purges:        make(map[parley.PartitionID]map[parley.ConversationID]parley.Seq),
		Outbox:        Outbox{On: make(map[parley.PartitionID]bool), Consumers: make(map[string]wal.LSN)},
		rules:         make(map[parley.PartitionID]uint32),
		settings:      make(map[parley.PartitionID]Settings),
		replies:       make(map[parley.PartitionID][]openReply),
		taken:         make(map[parley.UserID]bool),
		closedEdges:   make(map[parley.TenantID][]parley.Seq),
		reports:       make(map[parley.TenantID]parley.Seq),

		suspendedUntil: make(map[parley.UserID]int64),
	}
}

func (m *Model) obeyed(p parley.PartitionID) Settings {
	if m.past {
		return noSettings
	}
	if s, ok := m.settings[p]; ok {
		return s
	}
	return defaultSettings
}

// body is what a command asks for.
type body interface {
	apply(m *Model, c *Command) (parley.Seq, parley.Code)
}

// Apply decides a command as the server must. It returns the sequence given, 0
// for none, and the refusal.
func (m *Model) Apply(c *Command) (parley.Seq, parley.Code) {
	if b, ok := c.Body.(body); ok {
		return b.apply(m, c)
	}
	return 0, parley.Unsupported
}

func (b *Settings) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.BodyMax == 0 || b.GroupMax < 2 || b.FanoutMax == 0 {
		return 0, parley.BadRequest
	}
	m.settings[c.Partition] = *b
	return 0, parley.OK
}

func (*Account) apply(*Model, *Command) (parley.Seq, parley.Code) { return 0, parley.OK }

// A user needs both of his rows in the command's partition.
func (b *User) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.Subject == "" {
		return 0, parley.BadRequest
	}
	if m.partitions > 0 && (partitionOf(m.partitions, 0, subjectHash(c.Tenant, b.Subject)) != c.Partition ||
		partitionOf(m.partitions, 0, b.User) != c.Partition) {
		return 0, parley.BadRequest
	}
	key := userKey(c.Tenant, b.Subject)
	if _, ok := m.Users[key]; ok {
		return 0, parley.OK
	}
	if m.taken[b.User] {
		return 0, parley.AlreadyExists
	}
	m.Users[key], m.taken[b.User] = b.User, true
	return 0, parley.OK
}

func userKey(t parley.TenantID, subject string) string { return fmt.Sprintf("%d/%s", t, subject) }

// of finds a conversation of the tenant, nil where there is none.
func (m *Model) of(c *Command, id parley.ConversationID) *Conversation {
	if conv := m.Conversations[id]; conv != nil && conv.Tenant == c.Tenant && (conv.deletion == nil || m.past || conv.size() > 0) {
		return conv
	}
	return nil
}

// conversation finds one of the tenant, with a user who belongs to it now.
func (m *Model) conversation(c *Command, id parley.ConversationID, u parley.UserID) (*Conversation, *Member) {
	conv := m.of(c, id)
	if conv == nil {
		return nil, nil
	}
	if m.past && conv.Dormant { // commands that are not stored can have admitted the stranger
		conv.admit(u)
	}
	who := conv.member(u)
	if who == nil {
		return nil, nil
	}
	return conv, who
}

// member is a user's place, nil if he is no member now.
func (conv *Conversation) member(u parley.UserID) *Member {
	if who := conv.Members[u]; who != nil && who.Role != 0 {
		return who
	}
	return nil
}

func (conv *Conversation) system(c *Command, from parley.UserID) parley.Seq {
	return conv.append(Message{Index: c.Index, From: from, Kind: parley.KindSystem, At: c.Time})
}

func (conv *Conversation) append(m Message) parley.Seq {
	if n := len(conv.Messages); n > 0 {
		m.ordinal = conv.Messages[n-1].ordinal
	}
	if m.Counts {
		m.ordinal++
	}
	if m.Counts && (!m.notice || conv.member(m.From) != nil) {
		conv.own[m.From] = append(conv.own[m.From], conv.last()+1)
	}
	if m.Kind.BySender() && (!m.notice || conv.member(m.From) != nil) {
		put(&conv.lastOwn, m.From, conv.last()+1)
	}
	m.timer = conv.Timer
	conv.Messages = append(conv.Messages, m)
	return conv.last()
}

func (conv *Conversation) last() parley.Seq { return parley.Seq(len(conv.Messages)) }

const streamsMax = 8

func (b *Send) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, from := m.sender(c, b)
	if conv == nil {
		return 0, parley.NotMember
	}
	if !b.Kind.BySender() || b.Number == 0 || b.ReplyTo > conv.last() || (b.Quiet || b.Metadata != "") && !m.allows(c, rules2) {
		return 0, parley.BadRequest
	}
	if b.streaming && (!m.allows(c, rules5) || b.Kind != parley.KindText || b.Size > 0 || b.Imported) {
		return 0, parley.BadRequest
	}
	if !m.allowsTagged(c, b) || b.reply.root != 0 && !m.allows(c, rules6) {
		return 0, parley.BadRequest
	}
	refusal, follower := m.sendRefusal(c, conv, from, b), m.sendsAsFollower(c, b)
	if follower {
		refusal = m.followerRefusal(c, conv, b)
	}
	at := slices.IndexFunc(from.streams, func(s stream) bool { return s.id == b.Stream })
	switch {
	case at < 0 && from.forgotten != 0 && b.Stream.Birth() <= from.forgotten:
		return 0, parley.ResendUnknown
	case at < 0 && b.Number != 1:
		return 0, parley.RetryInOrder
	case at >= 0 && b.Number > from.streams[at].last+1:
		return 0, parley.RetryInOrder
	case at >= 0 && b.Number == from.streams[at].last && b.Hash != from.streams[at].hash:
		return 0, parley.NumberReused
	case at >= 0 && b.Number <= from.streams[at].last:
		return 0, parley.OK
	case b.Size+b.tagged.card > int(m.obeyed(c.Partition).BodyMax):
		return 0, parley.TooLarge
	case refusal != parley.OK:
		return 0, refusal
	}
	if code := m.acceptSend(conv, b); code != parley.OK {
		return 0, code
	}
	if code := m.replyRefusal(conv, from, b.reply); code != parley.OK {
		return 0, code
	}
	if code := m.openReply(c, conv, b); code != parley.OK {
		return 0, code
	}
	conv.append(Message{
		Index: c.Index, From: b.From, Stream: b.Stream, Number: b.Number, Hash: b.Hash, Kind: b.Kind, At: c.Time,
		Counts: !b.reply.threadOnly, placeholder: b.streaming, notice: b.tagged.notice, threadOnly: b.reply.threadOnly, root: b.reply.root,
	})
	if b.tagged.notice {
		conv.lastNotice = conv.last()
	}
	if at >= 0 {
		from.streams = slices.Delete(from.streams, at, at+1)
	} else if len(from.streams) == streamsMax {
		from.forgotten = max(from.forgotten, from.streams[0].id.Birth(), 1)
		from.streams = from.streams[1:]
	}
	from.streams = append(from.streams, stream{b.Stream, b.Number, conv.last(), b.Hash})
	m.takePart(c, from)
	if follower && !m.past {
		w := conv.Followers[b.From]
		w.Read, w.flags = conv.last(), w.flags&^flagUnread
	}
	conv.wake()
	if b.reply.root != 0 {
		m.addReply(c, conv, b)
	}
	if b.Quiet && !m.past { // the rows of segments have the watermarks
		conv.readQuietly()
	}
	if !b.reply.threadOnly || !m.enforces(c, rules7) {
		conv.mention(b)
	}
	return conv.last(), parley.OK
}

// isBlocked reports whether somebody has blocked the other one, of a direct conversation.
func (conv *Conversation) isBlocked() bool {
	for _, who := range conv.Members {
		if who.Blocked {
			return true
		}
	}
	return false
}

// mention notes whom the newest message mentions.
func (conv *Conversation) mention(b *Send) {
	if b.tagged.everyone {
		conv.mentionEveryone(b.From)
		return
	}
	for i, u := range b.Mentions {
		if who := conv.member(u); who != nil && u != b.From && !slices.Contains(b.Mentions[:i], u) {
			conv.mentions[u] = append(conv.mentions[u], conv.last())
		}
	}
}

func (k *Mark) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if k.scope != parley.ReadFlat && !m.allows(c, rules6) {
		return 0, parley.BadRequest
	}
	conv, who := m.conversation(c, k.Conversation, k.User)
	if conv == nil {
		return 0, m.markFollower(c, k)
	}
	if k.Read > conv.last() || k.Delivered > conv.last() {
		return 0, parley.BadRequest
	}
	if ordinal, own := conv.count(k.User, conv.last()); k.Ordinal > ordinal || k.Own > own {
		return 0, parley.BadRequest
	}
	rose := k.Read > who.Read
	switch gone := conv.gone(k.User, who.Read); {
	case who.Blocked:
		return 0, parley.OK
	case rose && k.Read < conv.last() && gone > 0 && (int(k.Deletions) != len(conv.deleted) || k.Gone > gone):
		return 0, parley.Unavailable // it was looked up before something was deleted
	}
	if conv.Kind != parley.Channel && conv.size() < int(m.obeyed(c.Partition).FanoutMax) {
		who.Delivered = max(who.Delivered, k.Delivered)
	}
	who.Delivered = max(who.Delivered, k.Read)
	if k.scope == parley.ReadAll || k.scope == parley.ReadFlat && rose {
		who.clearThreads(k.Read)
	}
	if rose {
		who.Read, who.Unread, who.Concealed = k.Read, false, false
	}
	return 0, parley.OK
}

// count is how many messages up to a sequence count, and how many of them are a
// user's own.
func (conv *Conversation) count(u parley.UserID, to parley.Seq) (ordinal parley.Ordinal, own uint64) {
	if to == 0 {
		return 0, 0
	}
	n, _ := slices.BinarySearch(conv.own[u], to+1)
	return conv.Messages[to-1].ordinal, uint64(n)
}

func (b *Prefer) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if b.What == 6 && b.Value == 1 && m.allows(c, rules2) {
		return 0, m.conceal(c, b)
	}
	valid := b.What == 1 && int64(b.Value) >= 0 || b.What >= 2 && b.What <= 5 && b.Value <= 1
	conv, who := m.conversation(c, b.Conversation, b.User)
	switch {
	case !valid:
		return 0, parley.BadRequest
	case conv == nil:
		return 0, m.preferFollower(c, b)
	case b.What == 5 && conv.Kind != parley.Direct:
		return 0, parley.BadRequest
	}
	on := b.Value == 1
	switch b.What {
	case 1:
		who.Muted = int64(b.Value)
	case 2:
		who.Unread = on
	case 3:
		who.Archived = on
	case 4:
		who.Pinned = on
	case 5:
		if on && !who.Blocked {
			conv.freezeGroupLog(b.User)
		}
		return 0, conv.block(who, on)
	}
	return 0, parley.OK
}

// never is where an interval begins that has nothing in it.
const never = parley.Seq(1<<40 - 1)

// block ends the interval of who takes nothing of the other one any more, or has him
// belong again to what comes: all before counts as read.
func (conv *Conversation) block(who *Member, on bool) parley.Code {
	last, newest := conv.last(), &who.Belongs[len(who.Belongs)-1]
	switch {
	case on == who.Blocked:
	case on:
		who.Blocked, who.Unread, who.unreadReplies = true, false, nil
		if newest.To = last; last < newest.From {
			newest.From = never
		}
	case len(who.Belongs) >= intervalsMax:
		return parley.NotAllowed
	default:
		switch {
		case newest.From == never:
			*newest = parley.SeqRange{From: last + 1}
		case newest.To == last:
			newest.To = 0
		default:
			who.Belongs = append(who.Belongs, parley.SeqRange{From: last + 1})
		}
		who.Blocked, who.Read, who.Delivered = false, last, max(who.Delivered, last)
	}
	return parley.OK
}

// CountUnread counts again: messages after the read watermark, by others, that
// count, inside the present interval, and were not deleted. Of those whom a user has
// blocked there are none. A follower's own imported messages count, because the follower's
// row cannot record them.
func (conv *Conversation) CountUnread(u parley.UserID) uint64 {
	read, since, follower := parley.Seq(0), parley.Seq(0), false
	if who := conv.member(u); who != nil {
		if who.Blocked {
			return 0
		}
		read, since = who.Read, who.Belongs[len(who.Belongs)-1].From
	} else if w := conv.Followers[u]; w != nil && w.Follows() {
		read, follower = w.Read, true
	} else {
		return 0
	}
	n := uint64(0)
	for i, m := range conv.Messages {
		seq := parley.Seq(i + 1)
		if seq > read && seq >= since && m.Counts && (m.From != u && !conv.IsGone(seq) || m.From == u && follower) {
			n++
		}
	}
	return n
}

// timelineMentions are the messages behind a member's read watermark that mention him and
// were not deleted.
func (conv *Conversation) timelineMentions(u parley.UserID) (list []parley.Seq) {
	who := conv.member(u)
	if who == nil || who.Blocked {
		return nil
	}
	for _, s := range conv.mentions[u] {
		if s > who.Read && who.sees(s) && !conv.IsGone(s) {
			list = append(list, s)
		}
	}
	return list
}

// Find is the sequence of what a user sent under (stream, number), 0 for none.
func (conv *Conversation) Find(from parley.UserID, s parley.StreamID, n parley.Number) parley.Seq {
	for i, m := range conv.Messages {
		if m.From == from && m.Stream == s && m.Number == n && m.Kind.BySender() {
			return parley.Seq(i + 1)
		}
	}
	return 0
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (b *Erase) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	if key, ok := m.keyOf(c.Tenant, b.User); ok {
		delete(m.Users, key)
		delete(m.Retired, b.User)
		delete(m.Suspended, b.User)
		delete(m.suspendedUntil, b.User)
	}
	return 0, parley.OK
}
