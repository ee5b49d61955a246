package media

import (
	"encoding/binary"
	"encoding/json"
	"time"

	"github.com/parleychat/parley"
)

// File is what a ticket lets come, and what is known of a file since.
type File struct {
	Tenant       parley.TenantID
	Conversation parley.ConversationID // whose messages may show it
	By           parley.UserID         // who uploads it
	Size         int64                 // bytes
	Type         string                // such as image/jpeg
	SHA256       [32]byte
}

// Claim says that a message is to show a file. It is made before the message is sent,
// which may then be refused.
type Claim struct {
	Tenant       parley.TenantID
	Conversation parley.ConversationID
	By           parley.UserID // who sends it
	Stream       parley.StreamID
	Number       parley.Number
	Seq          parley.Seq // of the message, once it is known to be stored; else 0
}

// Ticket lets whoever has it put or fetch one file.
type Ticket struct {
	Media   parley.MediaID
	URL     string
	Expires time.Time
}

// Record is a file that is there.
type Record struct {
	Media parley.MediaID
	File
	Claims []Claim // at most ClaimsMax
	Holds  []Hold

	withheld bool // see ErrHeld

	name string // of a user file

	at      int64 // when it came, in seconds since 1970
	claimed int64 // when it was claimed last
	away    bool  // its bytes are in Options.Store
	moving  bool  // they are on their way there, or from there: the file does not count as being there
	deleted bool  // in a cluster: it is moving out, and must not be uploaded again
}

// ClaimsMax is how many messages may show one file.
const ClaimsMax = 16

// dayOf is the day in an id: 4 bytes of days since 1970, before 12 random ones.
func dayOf(id parley.MediaID) uint32 { return binary.BigEndian.Uint32(id[:]) }

// storedRecord is a record as its file has it.
type storedRecord struct {
	Tenant       parley.TenantID `json:"tenant"`
	Conversation uuid            `json:"conversation"`
	By           uuid            `json:"by"`
	Size         int64           `json:"size"`
	Type         string          `json:"type"`
	SHA256       []byte          `json:"sha256"`
	At           int64           `json:"at"`
	Claimed      int64           `json:"claimed,omitempty"`
	Claims       []storedClaim   `json:"claims,omitempty"`
	Away         bool            `json:"away,omitempty"`
	Moving       bool            `json:"moving,omitempty"`
	Deleted      bool            `json:"deleted,omitempty"`
	Name         string          `json:"name,omitempty"`
	Holds        []Hold          `json:"holds,omitempty"`
	Withheld     bool            `json:"withheld,omitempty"`
}

type storedClaim struct {
	By     uuid            `json:"by"`
	Stream parley.StreamID `json:"stream"`
	Number parley.Number   `json:"number"`
	Seq    parley.Seq      `json:"seq,omitempty"`
}

// uuid is an id as people read it.
type uuid [16]byte

// MarshalText implements encoding.TextMarshaler.
func (id uuid) MarshalText() ([]byte, error) { return []byte(parley.MediaID(id).String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *uuid) UnmarshalText(text []byte) error {
	read, err := parley.ParseMediaID(string(text))
	*id = uuid(read)
	return err
}

func (r *Record) encode() ([]byte, error) {
	s := storedRecord{
		Tenant: r.Tenant, Conversation: uuid(r.Conversation), By: uuid(r.By), Size: r.Size, Type: r.Type, SHA256: r.SHA256[:],
		At: r.at, Claimed: r.claimed, Away: r.away, Moving: r.moving, Deleted: r.deleted, Name: r.name, Holds: r.Holds, Withheld: r.withheld,
	}
	for _, c := range r.Claims {
		s.Claims = append(s.Claims, storedClaim{uuid(c.By), c.Stream, c.Number, c.Seq})
	}
	return json.Marshal(&s)
}

func decodeRecord(id parley.MediaID, b []byte) (*Record, error) {
	var s storedRecord
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, err
	}
	r := &Record{Media: id, at: s.At, claimed: s.Claimed, away: s.Away, moving: s.Moving, deleted: s.Deleted, name: s.Name, File: File{
		Tenant: s.Tenant, Conversation: parley.ConversationID(s.Conversation), By: parley.UserID(s.By), Size: s.Size, Type: s.Type,
	}}
	r.Holds, r.withheld = s.Holds, s.Withheld
	copy(r.SHA256[:], s.SHA256)
	for _, c := range s.Claims {
		r.Claims = append(r.Claims, Claim{r.Tenant, r.Conversation, parley.UserID(c.By), c.Stream, c.Number, c.Seq})
	}
	return r, nil
}
