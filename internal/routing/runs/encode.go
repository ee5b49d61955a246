package runs

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// The Protobuf tags of the fields that this file writes. Fuzz tests compare its output with the generated code's.
const (
	tagReplyTo = 1 << 3 // wire.ServerMessage
	tagSent    = 3<<3 | 2
	tagMessage = 10<<3 | 2

	tagSentSeq     = 1 << 3 // wire.Sent
	tagSentVersion = 2 << 3
	tagSentAt      = 3 << 3

	tagConversation = 1<<3 | 2 // wire.Message
	tagSeq          = 2 << 3
	tagOrdinal      = 3 << 3
	tagVersion      = 4 << 3
	tagFrom         = 5<<3 | 2
	tagStream       = 6<<3 | 1
	tagNumber       = 7 << 3
	tagKind         = 8 << 3
	tagAt           = 9 << 3
	tagText         = 10<<3 | 2
	tagData         = 11<<3 | 2
)

// appendField appends a number or a length. Protobuf omits zero.
func appendField(b []byte, tag byte, v uint64) []byte {
	if v == 0 {
		return b
	}
	return binary.AppendUvarint(append(b, tag), v)
}

// AppendReceipt appends the reply to a successful send as an item.
func AppendReceipt(b []byte, id uint32, seq, version uint64, at int64) []byte {
	b = slices.Grow(b, receiptMax)
	item := (*[receiptMax]byte)(b[len(b):cap(b)])
	sent := putField(item, 1, tagReplyTo, uint64(id)) + 2
	end := putField(item, sent, tagSentSeq, seq)
	end = putField(item, end, tagSentVersion, version)
	end = putField(item, end, tagSentAt, uint64(at))
	item[0], item[sent-2], item[sent-1] = byte(end-1), tagSent, byte(end-sent) // both lengths fit in one byte
	return b[:len(b)+end]
}

const receiptMax = 3 + 4*(1+binary.MaxVarintLen64)

// putField is appendField for a receipt, whose size is limited. It returns the next offset.
func putField(item *[receiptMax]byte, at int, tag byte, v uint64) int {
	if v == 0 {
		return at
	}
	item[at] = tag
	return at + 1 + binary.PutUvarint(item[at+1:], v)
}

// Header has the fields of a run's first message. Seq, Ordinal, Version and Number rise by one with each further message.
type Header struct {
	Conversation          parley.ConversationID
	Seq, Ordinal, Version uint64
	From                  string
	Stream                uint64
	Number                uint32
	Kind                  wire.Kind
	At                    int64
}

// AppendPushes appends an item for each message of a run.
func AppendPushes(b []byte, h *Header, bodies [][]byte) []byte {
	tag := byte(tagData)
	if h.Kind == wire.Kind_KIND_TEXT {
		tag = tagText
	}
	var (
		space    [384]byte // enough for the longest subject
		header   []byte
		counters [4]int
		left     int
	)
	for i, body := range bodies {
		if left == 0 {
			header, counters, left = h.encode(space[:0], uint64(i))
		}
		size := len(header)
		if len(body) > 0 {
			size += 1 + protowire.SizeBytes(len(body))
		}
		item := 1 + protowire.SizeBytes(size)
		b = binary.AppendUvarint(slices.Grow(b, binary.MaxVarintLen32+item), uint64(item))
		b = append(appendField(b, tagMessage, uint64(size)), header...)
		left--
		if left > 0 {
			for _, at := range counters {
				header[at]++
			}
		}
		b = append(appendField(b, tag, uint64(len(body))), body...)
	}
	return b
}

// encode writes the fields before the body of the run's message i. It also returns the offsets of the rising
// fields' lowest bytes, and for how many messages, counting this one, it is enough to increment those.
func (h *Header) encode(b []byte, i uint64) (header []byte, counters [4]int, valid int) {
	values := [...]uint64{h.Seq + i, h.Ordinal + i, h.Version + i, uint64(h.Number + uint32(i))}
	b = append(append(b, tagConversation, byte(len(h.Conversation))), h.Conversation[:]...)
	counters[0], b = len(b)+1, appendField(b, tagSeq, values[0])
	counters[1], b = len(b)+1, appendField(b, tagOrdinal, values[1])
	counters[2], b = len(b)+1, appendField(b, tagVersion, values[2])
	b = append(appendField(b, tagFrom, uint64(len(h.From))), h.From...)
	if h.Stream != 0 {
		b = binary.LittleEndian.AppendUint64(append(b, tagStream), h.Stream)
	}
	counters[3], b = len(b)+1, appendField(b, tagNumber, values[3])
	b = appendField(appendField(b, tagKind, uint64(h.Kind)), tagAt, uint64(h.At))

	valid = 0x80
	for _, v := range values {
		if v == 0 { // the field is omitted
			return b, counters, 1
		}
		valid = min(valid, 0x80-int(v&0x7f))
	}
	return b, counters, valid
}
