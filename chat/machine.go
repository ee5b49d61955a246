package chat

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/mutant"
)

// Machine is the rules. It implements engine.Machine, with engine.Companions.
type Machine struct {
	// effects takes what a live apply has to tell; nil tells nobody.
	effects *effects
	hiders  hiders
	renamed nameChanges
	// options are the Service's. Apply must not obey them; they are here so
	// that a test can prove that it would be noticed.
	options Options
}

// DecodeRow implements engine.Machine.
func (m *Machine) DecodeRow(k engine.Key, b []byte) (engine.Row, error) {
	switch k.Table {
	case tableSubject:
		return decodeSubject(b)
	case tableUser:
		return decodeUser(b)
	case tableSettings:
		return decodeSettings(b)
	case tableAccount:
		a, err := decodeAccount(b)
		if err != nil {
			return nil, err
		}
		if a.hideReads {
			m.hiders.add(k.A)
		}
		return a, nil
	case tableBeats:
		return decodeBeats(b)
	case tableRules:
		return decodeRules(b)
	case tableEmitting:
		return decodeEmitting(b)
	case tableOutbox:
		return decodeOutbox(b)
	case tableKeyRing:
		return decodeKeyRing(b)
	case tableRevocations:
		return decodeRevocations(b)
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
		_, err = decodeAmendments(row)
	case rowHidden:
		_, err = decodeHidden(row)
	case rowFollower:
		_, err = decodeFollower(row)
	case rowReports:
		err = checkReports(row)
	case rowKeyLog:
		err = checkKeyLog(row)
	case rowBans:
		_, err = decodeBans(row)
	case rowGroupLog:
		err = checkGroupLog(row)
	case rowRoster:
		_, err = decodeRoster(row)
	default:
		err = checkConversation(row)
	}
	return err
}

// Conversation implements engine.Machine. A conversation's id stands first in the
// bodies of its commands.
func (*Machine) Conversation(c *engine.Command) (id parley.ConversationID, ok bool) {
	switch c.Kind {
	case kindSettings, kindUser, kindConnect, kindSeen, kindRevoke, kindProfile, kindBeat, kindBlock, kindErase, kindRules, kindRetire:
		return id, false
	case kindPublishKeys, kindEraseKeys: // the user's key log
		ok = copy(id[:], c.Body) == len(id)
		return id, ok
	}
	if c.Kind == 0 || c.Kind >= kindOutbox && c.Kind < kindEncrypt || c.Kind >= kinds || len(c.Body) < len(id) {
		return id, false
	}
	return parley.ConversationID(c.Body), true
}

// Companions implements engine.Companions: what was changed about a message, what a
// member has hidden, and who follows a channel, each for the commands about it.
func (*Machine) Companions(c *engine.Command, ids *[engine.CompanionsMax]parley.ConversationID) (n int) {
	if c.Kind == kindSend || len(c.Body) < 32 {
		return 0 // nearly always
	}
	id, actor := parley.ConversationID(c.Body), parley.UserID(c.Body[16:])
	add := func(id parley.ConversationID) { ids[n] = id; n++ }
	switch c.Kind {
	case kindExpire:
		if from := parley.Seq(binary.LittleEndian.Uint64(c.Body[16:])); from > 0 {
			add(amendmentsOf(id, from))
			add(groupLogOf(id))
		}
	case kindEdit, kindDelete, kindReact, kindUnreact, kindEncryptedEdit, kindEncryptedReact:
		if len(c.Body) < targetSize {
			return 0
		}
		add(amendmentsOf(id, parley.Seq(binary.LittleEndian.Uint64(c.Body[32:]))))
		if (c.Kind == kindReact || c.Kind == kindUnreact) && id.IsChannel() {
			add(followerOf(id, actor))
		} else if c.Kind != kindEdit && c.Kind != kindReact {
			add(groupLogOf(id))
		}
	case kindHandshake:
		add(rosterOf(id))
		add(groupLogOf(id))
	case kindKeyRemoved:
		add(rosterOf(id))
	case kindHide:
		add(hiddenOf(id, actor))
	case kindMark, kindPrefer, kindJoin:
		if id.IsChannel() {
			add(followerOf(id, actor))
		}
	case kindFollow, kindRemove, kindRole:
		if id.IsChannel() && len(c.Body) >= 48 {
			add(followerOf(id, parley.UserID(c.Body[32:])))
		}
	}
	switch c.Kind {
	case kindAdd, kindJoin, kindFollow, kindBan:
		add(bansOf(id))
	}
	return n
}

// Repeats implements engine.Machine: the conversation, who wrote, and for a send
// his stream.
func (*Machine) Repeats(c *engine.Command) int {
	if c.Kind == kindSend {
		return 16 + 16 + 8
	}
	return 16 + 16
}

// Stays implements engine.Machine: of what users wrote, all but that. What happened in a
// conversation stays whole.
func (*Machine) Stays(c *engine.Command) int {
	switch c.Kind {
	case kindSend:
		return sendHeaderSize
	case kindEdit, kindEncryptedEdit, kindEncryptedReact:
		return targetSize
	case kindHandshake:
		return handshakeStays
	case kindReport:
		return reportHeaderSize
	case kindPublishKeys:
		return publicationHeaderSize
	}
	return len(c.Body)
}

// Apply implements engine.Machine.
func (m *Machine) Apply(tx *engine.Tx, c *engine.Command) engine.Result {
	switch {
	case emitting(tx):
		return m.applyAndEmit(tx, c)
	case c.Version != commandVersion:
	case c.Kind == kindSend: // saves a copy of the result for nearly all commands
		return m.send(tx, c)
	case c.Kind == kindMark:
		return m.mark(tx, c, &decoder{b: c.Body})
	}
	return m.apply(tx, c)
}

func (m *Machine) apply(tx *engine.Tx, c *engine.Command) engine.Result {
	if c.Version != commandVersion {
		return engine.Result{Code: parley.Unsupported}
	}
	d := decoder{b: c.Body}
	switch c.Kind {
	case kindSend:
		return m.send(tx, c)
	case kindMark:
		return m.mark(tx, c, &d)
	case kindCreate:
		return m.create(tx, c, &d)
	case kindAdd:
		return m.add(tx, c, &d)
	case kindRemove:
		return m.remove(tx, c, &d)
	case kindRole:
		return m.role(tx, c, &d)
	case kindPrefer:
		return m.prefer(tx, c, &d)
	case kindUser:
		return m.user(tx, c, &d)
	case kindErase:
		return m.erase(tx, c, &d)
	case kindSettings:
		return m.settings(tx, &d)
	case kindRules:
		return applyRules(tx, &d)
	}
	if c.Kind >= kindEncrypt {
		return m.applyGroup(tx, c, &d)
	}
	if c.Kind >= kindPublishKeys {
		return applyKeys(tx, c, &d)
	}
	if c.Kind >= kindOutbox {
		return applyRules3(tx, c, &d)
	}
	if c.Kind > kindRules {
		return m.applyRules2(tx, c, &d)
	}
	if c.Kind >= kindDescribe && c.Kind != kindBlock || c.Kind == kindRename {
		return m.applyMore(tx, c, &d)
	}
	return m.applyAccount(tx, c, &d)
}

// applyMore decides the commands about conversations that are rarer.
func (m *Machine) applyMore(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	switch c.Kind {
	case kindRename:
		return m.rename(tx, c, d)
	case kindDescribe:
		return m.describe(tx, c, d)
	case kindGovern:
		return m.govern(tx, c, d)
	case kindInvite:
		return m.letIn(tx, c, d)
	case kindUninvite:
		return m.shut(tx, c, d)
	case kindJoin:
		return m.join(tx, c, d)
	case kindEdit:
		return m.edit(tx, c, d)
	case kindDelete:
		return m.delete(tx, c, d)
	case kindReact:
		return m.react(tx, c, d)
	case kindHide:
		return m.hide(tx, c, d)
	case kindFollow:
		return m.follow(tx, c, d)
	case kindReport:
		return m.report(tx, c, d)
	case kindTimer:
		return m.setTimer(tx, c, d)
	case kindExpire:
		return m.expire(tx, c, d)
	}
	return engine.Result{Code: parley.Unsupported}
}

// applyRules2 decides the commands that rules version 2 adds.
func (m *Machine) applyRules2(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	if !enabled(tx, rules2) {
		return refuse(parley.Unsupported)
	}
	switch c.Kind {
	case kindRetire:
		return applyRetire(tx, c, d)
	case kindEvict:
		return m.evict(tx, c, d)
	case kindUnreact:
		return m.unreact(tx, c, d)
	case kindRetract:
		return applyRetract(tx, c, d)
	case kindBan:
		return applyBan(tx, c, d)
	}
	return refuse(parley.Unsupported)
}

// applyRules3 decides the commands that rules version 3 adds.
func applyRules3(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	if !enabled(tx, rules3) {
		return refuse(parley.Unsupported)
	}
	switch c.Kind {
	case kindOutbox:
		return applyOutbox(tx, d)
	case kindEpoch:
		return applyEpoch(tx, d)
	case kindPosition:
		return applyPosition(tx, d)
	case kindTrim:
		return applyTrim(tx, d)
	case kindSetPush:
		return applySetPush(tx, c, d)
	case kindDropPush:
		return applyDropPush(tx, c, d)
	}
	return refuse(parley.Unsupported)
}

// applyAccount decides the commands about users and their devices.
func (m *Machine) applyAccount(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	switch c.Kind {
	case kindConnect:
		return m.connect(tx, c, d)
	case kindSeen:
		return m.seen(tx, c, d)
	case kindRevoke:
		return m.revoke(tx, c, d)
	case kindProfile:
		return m.profile(tx, c, d)
	case kindBeat:
		return m.beat(tx, d)
	case kindBlock:
		return m.shun(tx, c, d)
	}
	return engine.Result{Code: parley.Unsupported}
}

func refuse(c parley.Code) engine.Result { return engine.Result{Code: c} }

var settingsKey = engine.Key{Table: tableSettings}

// obeyedBy is what a partition obeys, as a reader sees it.
func obeyedBy(v *engine.View) *settings { return settingsOf(v.Singleton(tableSettings)) }

// settingsOf returns a partition's settings, which must not be changed or kept.
func settingsOf(row engine.Row) *settings {
	if row == nil {
		return &defaultSettings
	}
	return row.(*settings)
}

func (m *Machine) obeyed(tx *engine.Tx) *settings {
	s := settingsOf(tx.Singleton(tableSettings))
	if mutant.On(mutant.OptionInApply) && m.options.BodyMax > 0 {
		s = new(*s)
		s.bodyMax = uint32(m.options.BodyMax)
	}
	return s
}

func (m *Machine) settings(tx *engine.Tx, d *decoder) engine.Result {
	s := d.settings()
	if !d.whole() || s.bodyMax == 0 || s.groupMax < 2 || s.fanoutMax == 0 {
		return refuse(parley.BadRequest)
	}
	slot := tx.Find(settingsKey)
	if slot == nil {
		tx.Insert(settingsKey, s)
		return engine.Result{}
	}
	*tx.Change(slot).(*settings) = *s
	return engine.Result{}
}

// conversationIn is the conversation of a command, nil where there is none of the tenant.
func conversationIn(tx *engine.Tx, c *engine.Command, id parley.ConversationID) (*engine.Conversation, conversation) {
	at := tx.Conversation(id)
	row, ok := rowOf(at, c.Tenant)
	if !ok {
		return nil, nil
	}
	return at, row
}

// conversationOf finds the conversation of a command and its actor there, none
// where he is no member.
func conversationOf(tx *engine.Tx, c *engine.Command, id parley.ConversationID, u parley.UserID) (*engine.Conversation, member) {
	at, row := conversationIn(tx, c, id)
	if at == nil {
		return nil, member{}
	}
	return at, row.member(u)
}

// send gives a message its sequence.
func (m *Machine) send(tx *engine.Tx, c *engine.Command) engine.Result {
	if len(c.Body) < sendHeaderSize {
		return refuse(parley.BadRequest)
	}
	id := parley.ConversationID(c.Body[:16])
	from, stream, number, kind := sendOf(c.Body)
	at, sender := conversationOf(tx, c, id, from)
	if sender.none() && at != nil && enabled(tx, rules2) {
		sender = importedAuthor(at.Row(), c.Body)
	}
	if sender.none() {
		return refuse(parley.NotMember)
	}
	extras, content, ok := contentOf(c.Body)
	if !kind.BySender() || number == 0 || !ok || extras.ReplyTo > at.Last() || (extras.Quiet || extras.Metadata != "") && !enabled(tx, rules2) {
		return refuse(parley.BadRequest)
	}
	hash := sendHash(c.Body)
	streams := sender.streams()
	if r := streams.Decide(stream, number, hash); r.Code != parley.OK || r.Repeat {
		r.Version = sender.row.version()
		return r
	}
	obeyed := m.obeyed(tx)
	switch {
	case len(content) > int(obeyed.bodyMax):
		return refuse(parley.TooLarge)
	case sender.row.closed():
		return refuse(parley.UnknownUser)
	case sender.row.full() || sender.role() != 0 && !sender.sends():
		return refuse(parley.NotAllowed)
	case obeyed.refuseBlocked && sender.isBlocked():
		return refuse(parley.Blocked)
	case sender.row.encrypted():
		if code := sender.row.group().checkSend(c.Body); code != parley.OK {
			return refuse(code)
		}
	}
	ordinal := sender.row.ordinal() + 1
	seq := tx.Link(at, ordinal)
	if room := streams.Room(stream); room > 0 {
		sender = sender.in(tx.Resize(at, len(sender.row)+room))
		streams = sender.makeRoom(room)
	} else {
		sender = sender.in(tx.Alter(at))
		streams = sender.streams()
	}
	row := sender.row
	row.setOrdinal(ordinal)
	row.setActive(tx.Time())
	first := false
	if !sender.flag(flagTookPart) {
		first = !sender.tookPart()
		sender.setFlag(flagTookPart, enabled(tx, rules2))
	}
	sender.sent(seq)
	streams.Accept(stream, number, seq, hash)
	woke := row.dormant()
	if woke {
		row.wake(tx, id)
	}
	if extras.Quiet {
		readQuietly(tx, at, from, seq)
	}
	if len(extras.Mentions) > 0 {
		row = mention(tx, at, from, seq, extras.Mentions)
	}
	row = schedule(tx, at, row, obeyed.retention)
	m.changed(tx, id, row)
	if mutant.On(mutant.DiskInApply) && tx.OnDisk(at) {
		row.setVersion(row.version() + 1)
	}
	if woke || extras.Quiet { // the state alone
		m.tell(tx, Told{Conversation: id, Version: row.version(), command: c}, row)
	}
	if !extras.Quiet {
		if t := m.next(tx); t != nil {
			t.Conversation, t.Seq, t.Ordinal, t.Version, t.First, t.command = id, seq, ordinal, row.version(), first, c
			m.effects.complete(tx, t, row)
		}
	}
	return engine.Result{Seq: seq, Version: row.version()}
}

// mentionsMax bounds the messages that mention a member behind his read watermark, as
// far as they are counted.
const mentionsMax = 100

// mention notes for the members whom a message mentions that it does.
func mention(tx *engine.Tx, at *engine.Conversation, from parley.UserID, seq parley.Seq, whom []parley.UserID) conversation {
	row := conversation(tx.Alter(at))
	for i, u := range whom {
		who := row.member(u)
		if who.none() || u == from || who.read() >= seq || who.flag(flagBlocks) || who.mentions() == mentionsMax || len(row) > growMax || slices.Contains(whom[:i], u) {
			continue
		}
		who = who.in(tx.Resize(at, len(row)+mentionSize))
		who.mention(seq)
		row = who.row
	}
	return row
}

// What a line of a user's list notes.
const (
	noteAsks = 1 << iota // changes do not move it: readers ask the conversation
	notePinned
	noteArchived
)

// changed moves the version and, once an hour, the members' lists. From
// fanoutMax members on nothing moves per member: readers ask the conversation.
func (m *Machine) changed(tx *engine.Tx, id parley.ConversationID, row conversation) {
	row.setVersion(row.version() + 1)
	row.setChanged(tx.Time())
	hour := uint32(tx.Time() / hourMicros)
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

func touchAll(tx *engine.Tx, id parley.ConversationID, row conversation) {
	for i := range row.members() {
		if who := row.place(i); who.role() != 0 && !who.flag(flagBlocks) {
			touch(tx, id, who)
		}
	}
}

// touch moves a member's list.
func touch(tx *engine.Tx, id parley.ConversationID, who member) {
	note := uint8(0)
	if who.row.asks() {
		note |= noteAsks
	}
	if who.flag(flagPinned) {
		note |= notePinned
	}
	if who.flag(flagArchived) {
		note |= noteArchived
	}
	tx.Touch(who.user(), id, note)
}

// large reports whether a conversation has so many members that nothing moves
// for each of them.
func (m *Machine) large(tx *engine.Tx, row conversation) bool {
	return row.kind() == parley.Channel || row.present() >= int(m.obeyed(tx).fanoutMax)
}
