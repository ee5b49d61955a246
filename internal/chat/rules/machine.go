package rules

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
)

// Machine is the rules. It implements engine.Machine, with engine.Companions.
type Machine struct {
	// effects takes what a live apply has to tell; nil tells nobody.
	effects *Effects
	hiders  UserFilter
	renamed nameChanges
	created creations
	// activity is nil unless the backend lists conversations by activity.
	activity atomic.Pointer[ActivityFunc]
	// bodyMax is the Service's option. Apply must not obey it; it is here so
	// that a test can prove that it would be noticed.
	bodyMax int
}

// NewMachine returns a machine for a service with the option BodyMax. The zero Machine is also valid.
func NewMachine(bodyMax int) *Machine { return &Machine{bodyMax: bodyMax} }

// DecodeRow implements engine.Machine.
func (m *Machine) DecodeRow(k engine.Key, b []byte) (engine.Row, error) {
	switch k.Table {
	case tableSubject:
		return decodeSubject(b)
	case TableUser:
		row, err := decodeUser(b)
		if u, ok := row.(*User); ok && err == nil {
			m.created.noteTenant(u.Tenant)
		}
		return row, err
	case tableSettings:
		return decodeSettings(b)
	case TableAccount:
		a, err := decodeAccount(b)
		if err != nil {
			return nil, err
		}
		if a.HideReads {
			m.hiders.Add(k.A)
		}
		return a, nil
	case tableBeats:
		return DecodeBeats(b)
	case tableRules:
		return decodeRules(b)
	case tableEmitting:
		return decodeEmitting(b)
	case tableOutbox:
		return DecodeOutbox(b)
	case tableKeyRing:
		return decodeKeyRing(b)
	case tableRevocations:
		return decodeRevocations(b)
	case tableOpenReplies:
		return decodeOpenReplies(b)
	case tablePurges:
		return decodePurges(b)
	case tableRewind:
		return decodeRewind(b)
	}
	return nil, fmt.Errorf("%w: row belongs to unknown table %d", engine.ErrCorrupt, k.Table)
}

// CheckConversation implements engine.Machine.
func (*Machine) CheckConversation(row []byte) error {
	if len(row) == 0 {
		return fmt.Errorf("%w: empty row", engine.ErrCorrupt)
	}
	var err error
	switch row[0] {
	case rowAmendments:
		_, err = DecodeAmendments(row)
	case rowHidden:
		_, err = DecodeHidden(row)
	case rowFollower:
		_, err = DecodeFollower(row)
	case rowReports:
		err = checkReports(row)
	case rowAudit:
		err = checkAudit(row)
	case rowKeyLog:
		err = checkKeyLog(row)
	case rowDeviceLists:
		err = checkDeviceLists(row)
	case rowBans:
		_, err = decodeBans(row)
	case rowGroupLog:
		err = checkGroupLog(row)
	case rowThread:
		err = Thread(row).check()
	case rowRoster:
		_, err = decodeRoster(row)
	default:
		err = CheckConversation(row)
	}
	return err
}

// Repeats implements engine.Machine: the conversation, who wrote, and for a send
// his stream.
func (*Machine) Repeats(c *engine.Command) int {
	if c.Kind == KindSend {
		return 16 + 16 + 8
	}
	return 16 + 16
}

// Apply implements engine.Machine.
func (m *Machine) Apply(tx *engine.Tx, c *engine.Command) engine.Result {
	switch {
	case emitting(tx):
		return m.applyAndEmit(tx, c)
	case c.Version != CommandVersion:
	case c.Kind == KindSend: // saves a copy of the result for nearly all commands
		return m.send(tx, c, Decoder{})
	case c.Kind == KindMark:
		return m.mark(tx, c, Decoder{Rest: c.Body})
	}
	return m.apply(tx, c)
}

func refuse(c parley.Code) engine.Result { return engine.Result{Code: c} }

var settingsKey = engine.Key{Table: tableSettings}

// SettingsIn is what a partition obeys, as a reader sees it.
func SettingsIn(v *engine.View) *Settings { return settingsOf(v.Singleton(tableSettings)) }

// settingsOf returns a partition's settings, which must not be changed or kept.
func settingsOf(row engine.Row) *Settings {
	if row == nil {
		return &DefaultSettings
	}
	return row.(*Settings)
}

func (m *Machine) obeyed(tx *engine.Tx) *Settings {
	s := settingsOf(tx.Singleton(tableSettings))
	if mutant.On(mutant.OptionInApply) && m.bodyMax > 0 {
		s = new(*s)
		s.BodyMax = uint32(m.bodyMax)
	}
	return s
}

func (m *Machine) settings(tx *engine.Tx, _ *engine.Command, d Decoder) engine.Result {
	s := d.settings()
	if !d.Whole() || s.BodyMax == 0 || s.GroupMax < 2 || s.FanoutMax == 0 {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(settingsKey)
	if slot == nil {
		tx.Insert(settingsKey, s)
		return engine.Result{}
	}
	*tx.Change(slot).(*Settings) = *s
	return engine.Result{}
}

// conversationIn is the conversation of a command, nil where there is none of the tenant.
func conversationIn(tx *engine.Tx, c *engine.Command, id parley.ConversationID) (*engine.Conversation, Conversation) {
	at := tx.Conversation(id)
	row, ok := RowOf(at, c.Tenant)
	if !ok {
		return nil, nil
	}
	return at, row
}

// conversationOf finds the conversation of a command and its actor there, none
// where he is no member.
func conversationOf(tx *engine.Tx, c *engine.Command, id parley.ConversationID, u parley.UserID) (*engine.Conversation, Member) {
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return nil, Member{}
	}
	return at, row.Member(u)
}

// send gives a message its sequence.
func (m *Machine) send(tx *engine.Tx, c *engine.Command, _ Decoder) engine.Result {
	if len(c.Body) < SendHeaderSize {
		return refuse(parley.BadRequest)
	}
	if IsNotice(c.Body) && enabled(tx, Version6) {
		return m.notice(tx, c)
	}
	id := parley.ConversationID(c.Body[:16])
	from, stream, number, kind := SendOf(c.Body)
	at, sender := conversationOf(tx, c, id, from)
	if sender.None() && at != nil && enabled(tx, Version2) {
		if id.IsChannel() {
			if r, ok := m.sendFollowing(tx, c, at); ok {
				return r
			}
		}
		sender = ImportedAuthor(at.Row(), c.Body)
	}
	if sender.None() {
		return refuse(parley.NotMember)
	}
	extras, content, ok := ContentOf(c.Body)
	if !kind.BySender() || number == 0 || !ok || extras.ReplyTo > at.Last() ||
		((extras.Quiet || extras.Metadata != "") && !enabled(tx, Version2)) {
		return refuse(parley.BadRequest)
	}
	if (extras.Notice || extras.Thread != 0 || hasFields(&extras)) && !enabled(tx, Version6) {
		return refuse(parley.BadRequest)
	}
	if extras.Streaming && (!enabled(tx, Version5) || !IsPlaceholder(kind, &extras, content)) {
		return refuse(parley.BadRequest)
	}
	hash := SendHash(c.Body)
	streams := sender.Streams()
	if r := streams.Decide(stream, number, hash); r.Code != parley.OK || r.Repeat {
		r.Version = sender.Row.Version()
		return r
	}
	obeyed, refusal := m.obeyed(tx), parley.OK
	if sender.Role() != 0 {
		refusal = sender.SendRefusal(kind, &extras, tx.Time())
	}
	switch {
	case len(content)+len(extras.Card) > int(obeyed.BodyMax):
		return refuse(parley.TooLarge)
	case sender.Row.Closed():
		return refuse(parley.UnknownUser)
	case sender.Row.Full():
		return refuse(parley.NotAllowed)
	case refusal != parley.OK:
		return refuse(refusal)
	case obeyed.RefuseBlocked && sender.IsBlocked():
		return refuse(parley.Blocked)
	case sender.Row.Encrypted():
		if code := sender.Row.Group().CheckSend(c.Body); code != parley.OK {
			return refuse(code)
		}
	}
	if extras.Thread != 0 {
		if code := replyRefusal(tx, at, sender, c.Body); code != parley.OK {
			return refuse(code)
		}
	}
	if extras.Streaming {
		if code := openReply(tx, OpenReply{c.Tenant, id, at.Last() + 1, from, tx.Time()}); code != parley.OK {
			return refuse(code)
		}
	}
	ordinal := sender.Row.Ordinal() + parley.Ordinal(one(!extras.ThreadOnly))
	seq := tx.Link(at, ordinal)
	if room := streams.Room(stream); room > 0 {
		sender = sender.in(tx.Resize(at, len(sender.Row)+room))
		streams = sender.makeRoom(room)
	} else {
		sender = sender.in(tx.Alter(at))
		streams = sender.Streams()
	}
	row := sender.Row
	row.setOrdinal(ordinal)
	row.setActive(tx.Time())
	first := false
	if !sender.Flag(flagTookPart) {
		first = !sender.TookPart()
		sender.SetFlag(flagTookPart, enabled(tx, Version2))
	}
	sender.sent(seq, !extras.ThreadOnly)
	streams.Accept(stream, number, seq, hash)
	woke := row.Dormant()
	if woke {
		row.wake(tx, id)
	}
	if extras.Quiet {
		readQuietly(tx, at, from, seq, !extras.ThreadOnly)
	}
	if len(extras.Mentions) > 0 || extras.MentionsEveryone {
		row = noteMentions(tx, at, from, seq, &extras)
	}
	row = schedule(tx, at, row, obeyed.Retention)
	m.changed(tx, id, row)
	if mutant.On(mutant.DiskInApply) && tx.OnDisk(at) {
		row.setVersion(row.Version() + 1)
	}
	var readers []parley.UserID
	if extras.Thread != 0 {
		row, readers = addReply(tx, at, c.Body, &extras)
	}
	if woke || extras.Quiet { // the state alone
		m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c}, row)
	}
	if !extras.Quiet && !m.effects.extendRun(tx, c, seq, row.Version()) {
		if t := m.next(tx); t != nil {
			t.Conversation, t.Seq, t.Ordinal, t.Version, t.First, t.command = id, seq, ordinal, row.Version(), first, c
			t.ThreadReaders = readers
			m.effects.complete(tx, t, row)
		}
	}
	return engine.Result{Seq: seq, Version: row.Version()}
}

// MentionsMax bounds the messages that mention a member behind his read watermark, as
// far as they are counted.
const MentionsMax = 100

// mention notes for the members whom a message mentions that it does.
func mention(tx *engine.Tx, at *engine.Conversation, from parley.UserID, seq parley.Seq, whom []parley.UserID) Conversation {
	row := Conversation(tx.Alter(at))
	for i, u := range whom {
		who := row.Member(u)
		if who.None() || u == from || who.Read() >= seq || who.Flag(FlagBlocks) ||
			who.Mentions() == MentionsMax || row.limitedSize() > growMax || slices.Contains(whom[:i], u) {
			continue
		}
		who = who.in(tx.Resize(at, len(row)+mentionSize))
		who.mention(seq)
		row = who.Row
	}
	return row
}

// What a line of a user's list notes.
const (
	NoteAsks = 1 << iota // changes do not move it: readers ask the conversation
	NotePinned
	NoteArchived
)

// changed moves the version and, once an hour, the members' lists. From
// fanoutMax members on nothing moves per member: readers ask the conversation.
func (m *Machine) changed(tx *engine.Tx, id parley.ConversationID, row Conversation) {
	row.setVersion(row.Version() + 1)
	row.setChanged(tx.Time())
	if note := m.activity.Load(); note != nil && row.Active() == tx.Time() {
		(*note)(row.Tenant(), id)
	}
	hour := uint32(tx.Time() / HourMicros)
	if row.hour() == hour {
		return // also where it has become large since: the lists are right for this hour
	}
	asks := m.large(tx, row)
	if asks && row.asks() {
		return
	}
	row.setHour(hour)
	row.setAsks(asks)
	touchAll(tx, id, row)
}

func touchAll(tx *engine.Tx, id parley.ConversationID, row Conversation) {
	for i := range row.Members() {
		if who := row.Place(i); who.Role() != 0 && !who.Flag(FlagBlocks) {
			touch(tx, id, who)
		}
	}
}

// touch moves a member's list.
func touch(tx *engine.Tx, id parley.ConversationID, who Member) {
	note := uint8(0)
	if who.Row.asks() {
		note |= NoteAsks
	}
	if who.Flag(FlagPinned) {
		note |= NotePinned
	}
	if who.Flag(FlagArchived) {
		note |= NoteArchived
	}
	tx.Touch(who.User(), id, note)
}

// large reports whether a conversation has so many members that nothing moves
// for each of them.
func (m *Machine) large(tx *engine.Tx, row Conversation) bool {
	return row.Kind() == parley.Channel || row.Present() >= int(m.obeyed(tx).FanoutMax)
}
