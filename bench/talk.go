package bench

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/offheap"
)

// burstMean is how many messages people write in a row, on average: the number
// is geometric.
const burstMean = 6

// The law by which LocalityHot draws conversations.
const (
	hotExponent = 1.1
	hotOffset   = 10
)

// talk decides who writes where, and who reads when, in one part of the
// conversations: those whose index is part modulo parts. Only one goroutine uses
// it.
type talk struct {
	o           *EngineOptions
	crowd       *crowd
	part, parts uint32
	count       uint32 // of its conversations
	random      *rand.Rand
	zipf        *rand.Zipf
	rooms       []room // in large pages: what they cost is the load's, not the store's
	say         func(*flaw)

	again  []sendAgain     // refused, the oldest first
	drawn  [together]int32 // rooms that pick looks at next
	undone int             // of them, the last so many
	aimed  [together]int   // bodies that are sent next
	warmed uint64          // keeps what was read ahead from being left out

	// Of LocalityHuman, by a conversation's place in the part: the numbers that
	// its two ends have used, and whether a burst is going on.
	numbers []uint8
	talking []uint64

	unmarked int // messages since the last receipt, with ReceiptEvery

	marks []markDue // soon; taken from the front
	first int
	late  laterReads
	now   time.Duration // since the load began
	end   time.Duration // when it ends, 0 where that is not known
}

// markDue is an acknowledgement that somebody owes.
type markDue struct {
	user            parley.UserID
	conversation    parley.ConversationID
	delivered, read parley.Seq
}

// sendAgain is a send that was refused because the store was behind.
type sendAgain struct {
	room  int32
	end   uint8
	since time.Duration // when it was first intended, since the load began
}

// allRead stands for the newest message, whichever that is: a mark beyond the
// last counts up to it.
const allRead = parley.Seq(math.MaxUint64)

// numberLast bounds the numbers of a stream in one conversation of LocalityHuman,
// which are kept in a byte.
const numberLast = 200

func newTalk(o *EngineOptions, c *crowd, part, parts int, say func(*flaw)) *talk {
	t := &talk{o: o, crowd: c, part: uint32(part), parts: uint32(parts), say: say, end: o.Duration}
	t.random = rand.New(rand.NewPCG(o.Seed, uint64(part)+1))
	total := c.conversations
	if o.Locality != LocalityHuman {
		total = uint32(o.Conversations)
	}
	t.count = (total - t.part + t.parts - 1) / t.parts
	if o.Locality == LocalityHuman {
		t.numbers = make([]uint8, 2*t.count)
		t.talking = make([]uint64, t.count/64+1)
		t.rooms = offheap.Slice[room](max(o.Bursts/parts, 1))
		for i := range t.rooms {
			// The load begins in the middle of everything: what is left of a burst that
			// is under way has the same law as a whole one.
			t.begin(&t.rooms[i])
		}
		return t
	}
	// Every parts-th weight of a law with v is the law with v/parts.
	t.zipf = rand.NewZipf(t.random, hotExponent, max(float64(hotOffset+part)/float64(parts), 1), uint64(t.count-1))
	t.rooms = offheap.Slice[room](int(t.count))
	for i := range t.rooms {
		c.enter(&t.rooms[i], uint32(i)*t.parts+t.part)
	}
	return t
}

// begin starts a burst in a conversation that is silent.
func (t *talk) begin(r *room) {
	for {
		local := t.random.Uint32N(t.count)
		used := t.numbers[2*local : 2*local+2]
		if t.talking[local/64]&(1<<(local%64)) != 0 || max(used[0], used[1]) > numberLast {
			continue
		}
		t.talking[local/64] |= 1 << (local % 64)
		t.crowd.enter(r, local*t.parts+t.part)
		for end, n := range used {
			r.handed[end], r.taken[end] = uint32(n), uint32(n)
		}
		// Geometric from 1 on.
		left := 1 + int(math.Log(1-t.random.Float64())/math.Log(1-1.0/burstMean))
		r.left = uint16(min(left, numberLast/4))
		r.speaker = uint8(t.random.UintN(2))
		r.apart = t.random.Float64() >= t.o.AtOnce
		return
	}
}

// ended closes a burst all of whose sends are answered, and starts another in its
// place.
func (t *talk) ended(r *room) {
	t.say(r.check())
	local := r.conversation / t.parts
	t.talking[local/64] &^= 1 << (local % 64)
	t.numbers[2*local], t.numbers[2*local+1] = uint8(r.taken[0]), uint8(r.taken[1])
	if r.apart && !t.o.NoReceipts {
		t.readLater(r.conversation, 1-r.speaker)
	}
	t.begin(r)
}

// together is how many rooms or bodies are asked of memory at the same time.
const together = 16

// draw chooses rooms, and reads a little of each.
func (t *talk) draw() {
	for i := range t.drawn {
		if t.o.Locality == LocalityHot {
			t.drawn[i] = int32(t.zipf.Uint64())
		} else {
			t.drawn[i] = int32(t.random.IntN(len(t.rooms)))
		}
	}
	for _, at := range t.drawn {
		t.warmed += t.rooms[at].touch()
	}
	t.undone = together
}

// pick is where the next message is written, -1 where nobody can write now.
func (t *talk) pick() (at int, end uint8) {
	for range 1000 {
		if t.undone == 0 {
			t.draw()
		}
		at = int(t.drawn[together-t.undone])
		t.undone--
		r := &t.rooms[at]
		if r.done || r.refused || r.inFlight == math.MaxUint16 {
			continue
		}
		if t.o.Locality != LocalityHuman {
			return at, uint8(t.random.UintN(2))
		}
		end = r.speaker
		if r.left--; r.left == 0 {
			r.done = true
		}
		if !r.apart && t.random.UintN(10) < 6 {
			r.speaker = 1 - r.speaker
		}
		return at, end
	}
	return -1, 0
}

// pickAgain is the oldest send that was refused, once all is answered that was on
// its way to the same room.
func (t *talk) pickAgain() (a sendAgain, ok bool) {
	if len(t.again) == 0 || t.rooms[t.again[0].room].refused {
		return a, false
	}
	a = t.again[0]
	t.again = t.again[1:]
	t.rooms[a.room].again--
	return a, true
}

// answered takes the answer to one send, which was first intended at a time since the
// load began.
func (t *talk) answered(at int32, end uint8, since time.Duration, code parley.Code, seq parley.Seq) {
	r := &t.rooms[at]
	r.inFlight--
	switch code {
	case parley.OK:
		r.acknowledged(end, seq)
		if !t.o.NoReceipts {
			t.receipts(r, 1-end, seq)
		}
	case parley.Overloaded, parley.RetryInOrder, parley.Unavailable, parley.DiskFull:
		// It and what was sent behind it are given again, under the same numbers.
		r.refused = true
		r.again++
		t.again = append(t.again, sendAgain{at, end, since})
	default:
		t.say(newFlaw(refused, "message in conversation %v: %v", r.id, code))
		r.refused = true
	}
	if r.inFlight > 0 {
		return
	}
	if r.refused {
		r.handed, r.refused = r.taken, false
	}
	if r.done && r.again == 0 {
		t.ended(r)
	}
}

// receipts owes what the other end does about a message: it has it soon, and
// reads it at once or later.
func (t *talk) receipts(r *room, reader uint8, seq parley.Seq) {
	if t.o.ReceiptEvery > 0 {
		t.unmarked = (t.unmarked + 1) % t.o.ReceiptEvery
		if t.unmarked == 0 {
			t.readAtOnce(r, reader, seq)
			t.marks[len(t.marks)-1].delivered = seq
		}
		return
	}
	t.marks = append(t.marks, markDue{r.users[reader], r.id, seq, 0})
	if t.o.Locality == LocalityHuman {
		if !r.apart {
			t.readAtOnce(r, reader, seq)
		}
		return
	}
	if t.random.Float64() < t.o.AtOnce {
		t.readAtOnce(r, reader, seq)
		return
	}
	t.readLater(r.conversation, reader)
}

func (t *talk) readAtOnce(r *room, reader uint8, seq parley.Seq) {
	t.marks = append(t.marks, markDue{r.users[reader], r.id, 0, seq})
	if uint32(seq) > r.read {
		r.read, r.readBy = uint32(seq), reader
	}
}

// readLater owes a reading whose time has not come. As long as none from this
// run can be due, one from the time before it is instead: people read what was
// written when nobody measured.
func (t *talk) readLater(conversation uint32, reader uint8) {
	late := time.Duration(float64(t.o.Late) / t.o.TimeScale)
	due := t.now + late
	if t.end == 0 || due <= t.end {
		t.late.add(laterRead{uint32(due / time.Millisecond), conversation, reader})
	}
	if t.now < late {
		t.readAll(t.earlier())
	}
}

// earlier is a conversation in which somebody wrote before the load began, and
// who reads it now.
func (t *talk) earlier() (conversation uint32, reader uint8) {
	switch t.o.Locality {
	case LocalityHot:
		return t.rooms[t.zipf.Uint64()].conversation, uint8(t.random.UintN(2))
	case LocalityHuman:
		return t.random.Uint32N(t.count)*t.parts + t.part, 1 // the first wrote when it was prepared
	}
	return t.rooms[t.random.IntN(len(t.rooms))].conversation, uint8(t.random.UintN(2))
}

// readAll owes a mark up to the newest message of a conversation.
func (t *talk) readAll(conversation uint32, reader uint8) {
	m := markDue{read: allRead}
	if t.o.Locality == LocalityHuman {
		var r room
		t.crowd.enter(&r, conversation)
		m.user, m.conversation = r.users[reader], r.id
	} else {
		r := &t.rooms[conversation/t.parts]
		m.user, m.conversation = r.users[reader], r.id
	}
	t.marks = append(t.marks, m)
}

// nextMark takes the oldest mark that is owed.
func (t *talk) nextMark() (m markDue, ok bool) {
	if t.first == len(t.marks) {
		t.marks, t.first = t.marks[:0], 0
		return m, false
	}
	m = t.marks[t.first]
	if t.first++; t.first > 1<<12 && t.first > len(t.marks)/2 {
		t.marks, t.first = t.marks[:copy(t.marks, t.marks[t.first:])], 0
	}
	return m, true
}

// tick says how late it is: readings that were put off come due.
func (t *talk) tick(now time.Duration) {
	t.now = now
	for {
		l, ok := t.late.take(uint32(now / time.Millisecond))
		if !ok {
			return
		}
		t.readAll(l.conversation, l.reader)
	}
}

// judge looks at every room at the end.
func (t *talk) judge() {
	for i := range t.rooms {
		t.say(t.rooms[i].check())
	}
}

// laterRead is a reading that was put off.
type laterRead struct {
	due          uint32 // milliseconds since the load began
	conversation uint32
	reader       uint8
}

// laterReads is a queue of them, in the order in which they come due. It is kept
// in chunks, so that a long one is never copied.
type laterReads struct {
	chunks [][]laterRead
	first  int // in the first chunk
}

const laterChunk = 1 << 16

func (q *laterReads) add(l laterRead) {
	n := len(q.chunks)
	if n == 0 || len(q.chunks[n-1]) == laterChunk {
		q.chunks = append(q.chunks, make([]laterRead, 0, laterChunk))
		n++
	}
	q.chunks[n-1] = append(q.chunks[n-1], l)
}

// take removes the oldest if it is due.
func (q *laterReads) take(now uint32) (l laterRead, ok bool) {
	if len(q.chunks) == 0 || q.first == len(q.chunks[0]) {
		return l, false
	}
	l = q.chunks[0][q.first]
	if l.due > now {
		return l, false
	}
	q.first++
	if q.first == laterChunk {
		q.chunks, q.first = q.chunks[1:], 0
	}
	return l, true
}
