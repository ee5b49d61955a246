package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The value of fieldListed names the messages that have an annotation of a listed type, the newest annotation first:
//
//	each: type (1)  sequence (5)
const (
	listingSize = 1 + 5
	listingsMax = parley.PinsMax + 1 // the sum over annotationTypes
)

func validListings(b []byte) bool {
	if len(b) == 0 || len(b)%listingSize != 0 || len(b) > listingsMax*listingSize {
		return false
	}
	for listing := range slices.Chunk(b, listingSize) {
		if t := annotationTypes[parley.AnnotationType(listing[0])]; t == nil || t.listed == 0 {
			return false
		}
	}
	return true
}

// Listed returns the messages that have an annotation of a listed type, the newest annotation first.
func (c Conversation) Listed(t parley.AnnotationType) (list []parley.Seq) {
	for b := c.fields().get(fieldListed); len(b) > 0; b = b[listingSize:] {
		if b[0] == byte(t) {
			list = append(list, parley.Seq(u40(b[1:])))
		}
	}
	return list
}

// Listed returns those of Conversation.Listed that the member can read. A former member or a blocker gets
// none, because the list would show them what others have done since.
func (m Member) Listed(t parley.AnnotationType) (list []parley.Seq) {
	for _, seq := range m.Row.Listed(t) {
		if m.Role() != 0 && !m.Flag(FlagBlocks) && m.BelongsAt(seq) {
			list = append(list, seq)
		}
	}
	return list
}

// setListed puts a message at the start of a type's list, or removes it.
func setListed(tx *engine.Tx, at *engine.Conversation, t parley.AnnotationType, seq parley.Seq, on bool) {
	row, listing := Conversation(at.Row()), append40([]byte{byte(t)}, uint64(seq))
	var now []byte
	if on {
		now = append(now, listing...)
	}
	for other := range slices.Chunk(row.fields().get(fieldListed), listingSize) {
		if !slices.Equal(other, listing) {
			now = append(now, other...)
		}
	}
	replace(tx, at, row.withField(fieldListed, now))
}
