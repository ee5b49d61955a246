package media

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
)

// Path is what the URLs of a Folder begin with.
const Path = "/v1/media/"

// grant is what a ticket allows. Its URL ends with these bytes and their HMAC-SHA-256, in
// base64url:
//
//	verb (1)  media (16)  expires (8)
//
// and to put a file, what it must be:
//
//	tenant (4)  conversation (16)  by (16)  size (8)  sha256 (32)  type (the rest)
//
// For a user file the verb is toPutNamed, and the name takes the place of the type.
//
// Numbers are big-endian, times in seconds since 1970.
type grant struct {
	verb    byte
	media   parley.MediaID
	expires int64
	file    File   // of toPut
	name    string // of toPut, for a user file
	held    bool   // of toFetch: the file may be one that only a report keeps
}

const (
	toPut   = 'p'
	toFetch = 'f'

	toPutNamed  = 'n' // only in the bytes, so that version 0.2.0 does not store the file as a picture
	toFetchHeld = 'h' // only in the bytes

	fetchSize = 1 + 16 + 8
	putSize   = fetchSize + 4 + 16 + 16 + 8 + 32
)

func (g *grant) encode() []byte {
	b := append([]byte{g.verb}, g.media[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(g.expires))
	if g.held {
		b[0] = toFetchHeld
	}
	if g.verb != toPut {
		return b
	}
	b = binary.BigEndian.AppendUint32(b, uint32(g.file.Tenant))
	b = append(append(b, g.file.Conversation[:]...), g.file.By[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(g.file.Size))
	b = append(b, g.file.SHA256[:]...)
	if g.name != "" {
		b[0] = toPutNamed
		return append(b, g.name...)
	}
	return append(b, g.file.Type...)
}

// decodeGrant reads what encode wrote, which its signature has shown.
func decodeGrant(b []byte) (g grant) {
	g = grant{verb: b[0], media: parley.MediaID(b[1:]), expires: int64(binary.BigEndian.Uint64(b[17:]))}
	if g.verb == toFetchHeld {
		g.verb, g.held = toFetch, true
	}
	if g.verb != toPut && g.verb != toPutNamed {
		return g
	}
	b = b[fetchSize:]
	g.file = File{
		Tenant:       parley.TenantID(binary.BigEndian.Uint32(b)),
		Conversation: parley.ConversationID(b[4:]), By: parley.UserID(b[20:]),
		Size: int64(binary.BigEndian.Uint64(b[36:])), SHA256: [32]byte(b[44:]), Type: string(b[76:]),
	}
	if g.verb == toPutNamed {
		g.verb, g.name, g.file.Type = toPut, g.file.Type, userfile.Type
	}
	return g
}

// key signs tickets.
type key [32]byte

func (k *key) sign(b []byte) []byte {
	h := hmac.New(sha256.New, k[:])
	h.Write(b)
	return h.Sum(nil)
}

// ticket is one for a grant.
func (k *key) ticket(g *grant) Ticket {
	b := g.encode()
	return Ticket{
		Media: g.media, Expires: time.Unix(g.expires, 0),
		URL: Path + base64.RawURLEncoding.EncodeToString(append(b, k.sign(b)...)),
	}
}

// ticketMax bounds the text of a ticket: that of a type of typeMax bytes is shorter.
const ticketMax = 512

// open reads a ticket. An error says that it is not one of ours, or has expired.
func (k *key) open(text string, now time.Time) (grant, error) {
	if len(text) > ticketMax {
		return grant{}, errTicket
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) < fetchSize+sha256.Size {
		return grant{}, errTicket
	}
	b, sum := b[:len(b)-sha256.Size], b[len(b)-sha256.Size:]
	if !hmac.Equal(sum, k.sign(b)) {
		return grant{}, errTicket
	}
	if g := decodeGrant(b); now.Unix() < g.expires {
		return g, nil
	}
	return grant{}, fmt.Errorf("%w: expired", errTicket)
}

var errTicket = fmt.Errorf("%w: invalid ticket", parley.NotAllowed)
