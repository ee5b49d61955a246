package engine

import (
	"sync"

	"github.com/parleychat/parley"
)

// Companions is a Machine with commands that look at further rows: of companions of
// the conversation, such as what was changed about some of its messages. A companion
// is stored like a conversation, and may have messages. It lies in the partition of
// its conversation whatever its id, and only that one's commands come to it.
type Companions interface {
	Machine
	// Companions puts into ids which ones a command looks at besides its
	// conversation, and returns how many. Like Conversation it follows from the
	// command's kind, version and body, and may be called from any goroutine.
	Companions(c *Command, ids *[CompanionsMax]parley.ConversationID) int
}

// CompanionsMax is how many companions a command may look at.
const CompanionsMax = 2

// WideCompanions is Companions for a Machine with commands that need more than CompanionsMax.
// The engine prefers it if a machine implements both.
type WideCompanions interface {
	Machine
	WideCompanions(c *Command, ids *[WideCompanionsMax]parley.ConversationID) int
}

// WideCompanionsMax is how many companions a command of a WideCompanions may look at.
const WideCompanionsMax = 4

// companionsFunc is the method of either interface.
type companionsFunc func(c *Command, ids *[WideCompanionsMax]parley.ConversationID) int

// companionsOf returns nil for a machine without companions.
func companionsOf(m Machine) companionsFunc {
	switch m := m.(type) {
	case WideCompanions:
		return m.WideCompanions
	case Companions:
		return func(c *Command, ids *[WideCompanionsMax]parley.ConversationID) int {
			return m.Companions(c, (*[CompanionsMax]parley.ConversationID)(ids[:]))
		}
	}
	return nil
}

// companions are the places of those that a command looks at, pinned.
type companions struct {
	places [WideCompanionsMax]*Conversation
	n      int
}

var companionsPool = sync.Pool{New: func() any { return new(companions) }}

func (s *companions) add(c *Conversation) {
	c.pins++
	s.places[s.n] = c
	s.n++
}

// all are the places; there are none in nil.
func (s *companions) all() []*Conversation {
	if s == nil {
		return nil
	}
	return s.places[:s.n]
}

// accompany pins the companions of a command. It is false where the engine closes.
// The partition is locked.
func (e *Engine) accompany(p *partition, b *Batch, c *Command) bool {
	if e.companions == nil {
		return true
	}
	n := e.companions(c, &b.ids)
	if n == 0 {
		return true
	}
	c.beside = companionsPool.Get().(*companions)
	for i := range n {
		at := e.place(p, &b.ids[i])
		if at == nil {
			return false
		}
		c.beside.add(at)
	}
	return true
}

// lacks is a place whose row a command needs and has not, nil if it has all. The
// partition is locked.
func (c *Command) lacks() *Conversation {
	if c.place.state == loading || c.place.state == broken {
		return c.place
	}
	for _, at := range c.beside.all() {
		if at.state == loading || at.state == broken {
			return at
		}
	}
	return nil
}

// release ends a command's need of its places. The partition is locked.
func (p *partition) release(c *Command) {
	if c.place != nil {
		p.unpin(c.place)
		c.place = nil
	}
	if c.beside != nil {
		p.releaseBeside(c.beside)
		c.beside = nil
	}
}

func (p *partition) releaseBeside(s *companions) {
	for _, at := range s.all() {
		p.unpin(at)
	}
	*s = companions{}
	companionsPool.Put(s)
}
