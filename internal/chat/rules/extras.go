package rules

import "github.com/parleychat/parley"

// A send with extras has the top bit of its kind set. Then there stands in front of the
// body:
//
//	what (1)  reply to (varint)  mentions: count (1) and users
//	media: count (1) and ids  imported (8)  metadata (long text)
//
// Each is there if its bit of what is set; what is forwarded or quiet has its bit alone.
// A what of 0 introduces fields. Another what follows them, which may be 0.
const extrasBit = 0x80

const (
	extraReply uint8 = 1 << iota
	extraForwarded
	extraMentions
	extraMedia
	extraImported
	extraQuiet
	extraMetadata
	extraStreaming
)

// ExtrasMax is the most bytes that they take.
const ExtrasMax = 1 + 10 + 1 + 16*parley.MentionsMax + 1 + 16*parley.MediaMax + 8 + 2 + parley.MetadataMax +
	1 + 2 + 4*fieldHeaderSize + parley.CardMax + replyHeaderSize - SendHeaderSize

// The fields of a send.
const (
	extraSilent   uint8 = 1 // no value
	extraEveryone uint8 = 2 // no value
	extraCard     uint8 = 3
	extraMarkdown uint8 = 4 // no value
)

func hasFields(x *parley.Extras) bool {
	return x.Silent || x.MentionsEveryone || x.Card != "" || x.Markdown
}

func fieldsOf(x *parley.Extras) (f fields) {
	if x.Silent {
		f = f.with(extraSilent, present)
	}
	if x.MentionsEveryone {
		f = f.with(extraEveryone, present)
	}
	if x.Card != "" {
		f = f.with(extraCard, []byte(x.Card))
	}
	if x.Markdown {
		f = f.with(extraMarkdown, present)
	}
	return f
}

func validExtra(tag uint8, value []byte) bool {
	if tag == extraCard {
		return len(value) > 0 && len(value) <= parley.CardMax
	}
	return tag <= extraMarkdown && len(value) == 0
}

// extrasStart reads the fields and the flags with which extras begin.
func (d *Decoder) extrasStart() (f fields, what uint8) {
	what = d.U8()
	if what == 0 {
		f, what = d.fields(validExtra), d.U8()
	}
	return f, what
}

// peekExtras is extrasStart for the body of any send command.
func peekExtras(body []byte) (f fields, what uint8) {
	if body[SendHeaderSize-1]&extrasBit == 0 {
		return nil, 0
	}
	d := Decoder{Rest: afterHeader(body)}
	return d.extrasStart()
}

func appendExtras(b []byte, x *parley.Extras) []byte {
	if hasFields(x) {
		b = fieldsOf(x).appendTo(append(b, 0))
	}
	at := len(b)
	b = append(b, 0)
	if x.ReplyTo != 0 {
		b[at] |= extraReply
		b = AppendVarint(b, uint64(x.ReplyTo))
	}
	if x.Forwarded {
		b[at] |= extraForwarded
	}
	if len(x.Mentions) > 0 {
		b[at] |= extraMentions
		b = append(b, byte(len(x.Mentions)))
		for _, u := range x.Mentions {
			b = append(b, u[:]...)
		}
	}
	if len(x.Media) > 0 {
		b[at] |= extraMedia
		b = append(b, byte(len(x.Media)))
		for _, m := range x.Media {
			b = append(b, m[:]...)
		}
	}
	if !x.Imported.IsZero() {
		b[at] |= extraImported
		b = AppendU64(b, uint64(x.Imported.UnixMicro()))
	}
	if x.Quiet {
		b[at] |= extraQuiet
	}
	if x.Streaming {
		b[at] |= extraStreaming
	}
	if x.Metadata != "" {
		b[at] |= extraMetadata
		b = AppendLongText(b, x.Metadata)
	}
	return b
}

// extras reads them, and leaves the body.
func (d *Decoder) extras() (x parley.Extras) {
	f, what := d.extrasStart()
	x.Silent, x.MentionsEveryone, x.Card = f.has(extraSilent), f.has(extraEveryone), string(f.get(extraCard))
	x.Markdown = f.has(extraMarkdown)
	if what&extraReply != 0 {
		x.ReplyTo = parley.Seq(d.Varint())
		d.Bad = d.Bad || x.ReplyTo == 0
	}
	x.Forwarded = what&extraForwarded != 0
	if what&extraMentions != 0 {
		for range d.count(parley.MentionsMax) {
			x.Mentions = append(x.Mentions, d.User())
		}
	}
	if what&extraMedia != 0 {
		for range d.count(parley.MediaMax) {
			x.Media = append(x.Media, parley.MediaID(d.take(16)))
		}
	}
	if what&extraImported != 0 {
		x.Imported = TimeOf(int64(d.U64()))
	}
	x.Quiet, x.Streaming = what&extraQuiet != 0, what&extraStreaming != 0
	d.Bad = d.Bad || (x.Quiet && what&extraImported == 0)
	if what&extraMetadata != 0 {
		x.Metadata = d.LongText()
		d.Bad = d.Bad || x.Metadata == "" || len(x.Metadata) > parley.MetadataMax
	}
	return x
}

// count is of 1 to most ids of 16 bytes, which are there.
func (d *Decoder) count(most int) int {
	n := int(d.U8())
	if n == 0 || n > most || 16*n > len(d.Rest) {
		d.Bad = true
		return 0
	}
	return n
}

// withoutMarkdown returns a send with the same kind, extras and text, but not that field. A server below
// Version6 drops the field, and a retry after the upgrade must still count as a repeat.
func withoutMarkdown(body []byte) []byte {
	if f, _ := peekExtras(body); !f.has(extraMarkdown) {
		return body
	}
	var d parley.Draft
	_, _, _, d.Kind = SendOf(body)
	d.Extras, d.Body, _ = ContentOf(body)
	d.Markdown = false
	return AppendSend(nil, parley.UserID{}, &d)
}
