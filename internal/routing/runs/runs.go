// Package runs encodes the pushes and receipts of consecutive sends, and passes them to the sockets in one call.
//
// An item is a length-prefixed message of the binary subprotocol, as wire.AppendServerMessage writes it.
package runs

import (
	"encoding/binary"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Sockets take one or more items in a call, and only borrow them. They fail only if an item is malformed.
// A gateway.Server and a link.Hub implement it.
type Sockets interface {
	ReplyEncoded(session wire.SessionID, items []byte) error
	PushEncoded(to []parley.UserID, but wire.SessionID, items []byte) error
}

// Deferred replaces a push's excluded session, and lets the push wait two seconds for another write to the
// same socket. No session has this ID, so sockets that do not know it exclude nobody and write at once.
const Deferred = ^wire.SessionID(0)

// Cut returns the first item, with its length prefix, and the rest. A malformed item extends to the end.
func Cut(items []byte) (item, rest []byte) {
	size, n := binary.Uvarint(items)
	if n <= 0 || size > uint64(len(items)-n) {
		return items, nil
	}
	return items[:n+int(size)], items[n+int(size):]
}

// Count returns the number of items.
func Count(items []byte) (n int) {
	for ; len(items) > 0; n++ {
		_, items = Cut(items)
	}
	return n
}

// IsDeletions reports whether the first item is a push of wire.Deletions.
func IsDeletions(items []byte) bool {
	const tagDeletions = 43<<3 | 2
	_, n := binary.Uvarint(items)
	tag, _ := binary.Uvarint(items[max(n, 0):])
	return tag == tagDeletions
}

// Decoded implements Sockets for sockets that take one decoded message at a time.
type Decoded struct {
	Reply func(session wire.SessionID, m *wire.ServerMessage)
	Push  func(to []parley.UserID, but wire.SessionID, m *wire.ServerMessage)
}

// ReplyEncoded implements Sockets.
func (d Decoded) ReplyEncoded(session wire.SessionID, items []byte) error {
	return Each(items, func(m *wire.ServerMessage) { d.Reply(session, m) })
}

// PushEncoded implements Sockets.
func (d Decoded) PushEncoded(to []parley.UserID, but wire.SessionID, items []byte) error {
	return Each(lasting(items), func(m *wire.ServerMessage) { d.Push(to, but, m) })
}

var decoders = sync.Pool{New: func() any { return new(wire.ServerMessageDecoder) }}

// Each decodes the items and calls f for each message, which f must not keep.
func Each(items []byte, f func(*wire.ServerMessage)) error {
	d := decoders.Get().(*wire.ServerMessageDecoder)
	messages, err := d.Decode(wire.Binary, items)
	for _, m := range messages {
		f(m)
	}
	d.Release()
	decoders.Put(d)
	return err
}

const chunkSize = 256 << 10

var chunks = sync.Pool{New: func() any { return new([]byte) }}

// lasting copies items to memory that is never overwritten. Decoded strings point into it, and proto.Clone does not copy strings.
func lasting(items []byte) []byte {
	free := chunks.Get().(*[]byte)
	defer chunks.Put(free)
	if len(*free) < len(items) {
		*free = make([]byte, max(len(items), chunkSize))
	}
	n := copy(*free, items)
	kept := (*free)[:n:n]
	*free = (*free)[n:]
	return kept
}
