package rules

import "github.com/parleychat/parley"

// A send with extras has the top bit of its kind set. Then there stands in front of the
// body:
//
//	what (1)  reply to (varint)  mentions: count (1) and users
//	media: count (1) and ids  imported (8)  metadata (long text)
//
// Each is there if its bit of what is set; what is forwarded or quiet has its bit alone.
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
const ExtrasMax = 1 + 10 + 1 + 16*parley.MentionsMax + 1 + 16*parley.MediaMax + 8 + 2 + parley.MetadataMax

func appendExtras(b []byte, x *parley.Extras) []byte {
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
	what := d.U8()
	if what == 0 {
		d.Bad = true
		return x
	}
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
	d.Bad = d.Bad || x.Quiet && what&extraImported == 0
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
