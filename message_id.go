package parley

import "encoding/binary"

// MessageID identifies a message among all conversations, for applications to store.
type MessageID [16]byte

// MessageIDOf derives a message's ID: the conversation ID with the sequence XORed into its
// last seven bytes, big-endian, as a UUID of version 8. Conversation IDs have 122 random
// bits, so two message IDs are as unlikely to collide as two random UUIDs.
func MessageIDOf(c ConversationID, seq Seq) MessageID {
	id := MessageID(c)
	binary.BigEndian.PutUint64(id[8:], binary.BigEndian.Uint64(id[8:])^uint64(seq)&(1<<56-1))
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// String returns the ID as 8-4-4-4-12 hexadecimal digits.
func (id MessageID) String() string { return uuidString(id) }
