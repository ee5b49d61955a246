package e2ee

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley/client/internal/card"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// The server lists the digest of each user's current vote, and the device counts those that it has decrypted.

func annotationOf(all []*wire.Annotation, t wire.AnnotationType) *wire.Annotation {
	if i := slices.IndexFunc(all, func(a *wire.Annotation) bool { return a.Type == t }); i >= 0 {
		return all[i]
	}
	return nil
}

func sealedAnnotation(a *wire.Annotation) bool { return len(a.Encrypted) > 0 }

// closingDigest returns the digest of the author's final counts, or nil.
func closingDigest(all []*wire.Annotation) []byte {
	values := annotationOf(all, wire.AnnotationType_ANNOTATION_CLOSED).GetEncrypted()
	if len(values) == 0 || len(values[0].Digest) != len(digest{}) {
		return nil
	}
	return values[0].Digest
}

// isUser reports whether the server's name for a sender is theirs, or says that they were erased. Otherwise
// another member has replayed the ciphertext.
func isUser(claimed string, sender []byte) bool {
	hash := mlswire.UserHash(claimed)
	return claimed == "" || bytes.Equal(hash[:], sender)
}

// poll returns nil unless a message is a readable poll.
func (r reader) poll(seq uint64) *card.PollTerms {
	_, c := r.plaintext(seq, nil)
	return card.PollOf(cardOf(c))
}

// vote returns a listed vote, or nil if this device lacks it.
func (r reader) vote(seq uint64, value *wire.EncryptedValue) (*plaintext, *wire.Content) {
	p, vote := r.amended(seq, value.Digest, wire.ContentType_CONTENT_VOTE)
	if p == nil || !isUser(value.User, p.Sender) {
		return nil, nil
	}
	return p, vote
}

// count adds up the votes that the server lists. Its tallies name every voter.
func (r reader) count(seq uint64, terms *card.PollTerms, listed []*wire.Annotation) *wire.Annotation {
	sum := &wire.Annotation{Type: wire.AnnotationType_ANNOTATION_VOTE}
	for range terms.Options {
		sum.Tallies = append(sum.Tallies, &wire.Tally{})
	}
	counted := make(map[string]bool)
	for _, value := range annotationOf(listed, sum.Type).GetEncrypted() {
		p, vote := r.vote(seq, value)
		if p == nil {
			sum.Incomplete = true
			continue
		}
		user, member := r.author(value.User, p.Sender, math.MaxUint64)
		choices := card.ChoicesOf(vote.Data)
		if !member || counted[string(p.Sender)] || choices == 0 || !terms.Allows(choices) || terms.OverAt(time.UnixMicro(p.At)) {
			continue
		}
		counted[string(p.Sender)] = true
		sum.Count++
		if bytes.Equal(p.Sender, r.own) {
			sum.Mine = vote.Data
		}
		for i, tally := range sum.Tallies {
			if choices.Has(i) {
				tally.Count++
				tally.Users = append(tally.Users, user)
			}
		}
	}
	return sum
}

func encodeCounts(sum *wire.Annotation) []byte {
	data := binary.LittleEndian.AppendUint32(nil, sum.Count)
	for _, tally := range sum.Tallies {
		data = binary.LittleEndian.AppendUint32(data, tally.Count)
	}
	return data
}

// canComplete reports whether the votes that a device lacks can explain the difference between final counts and its own.
func canComplete(final []byte, sum *wire.Annotation, lacking uint32) bool {
	if len(final) != countSize*(1+len(sum.Tallies)) {
		return false
	}
	voters := binary.LittleEndian.Uint32(final)
	if voters < sum.Count || voters-sum.Count > lacking {
		return false
	}
	for i, tally := range sum.Tallies {
		votes := binary.LittleEndian.Uint32(final[countSize*(1+i):])
		if votes < tally.Count || votes-tally.Count > voters-sum.Count {
			return false
		}
	}
	return true
}

// takeFinalCounts completes a count from the author's closing, if this device has that.
func (r reader) takeFinalCounts(seq uint64, sum *wire.Annotation, listed []*wire.Annotation) {
	message, _ := r.plaintext(seq, nil)
	p, closing := r.amended(seq, closingDigest(listed), wire.ContentType_CONTENT_POLL_CLOSE)
	if p == nil || !bytes.Equal(p.Sender, message.Sender) {
		return
	}
	var lacking uint32
	for _, value := range annotationOf(listed, sum.Type).GetEncrypted() {
		if known, _ := r.vote(seq, value); known == nil {
			lacking++
		}
	}
	if !canComplete(closing.Data, sum, lacking) {
		return
	}
	sum.Count, sum.Incomplete = binary.LittleEndian.Uint32(closing.Data), false
	for i, tally := range sum.Tallies {
		tally.Count = binary.LittleEndian.Uint32(closing.Data[countSize*(1+i):])
	}
}

// annotations replaces what the server says about an encrypted message's votes with this device's count.
func (r reader) annotations(seq uint64, listed []*wire.Annotation) []*wire.Annotation {
	if seq < r.since || annotationOf(listed, wire.AnnotationType_ANNOTATION_VOTE) == nil {
		return listed
	}
	others := slices.DeleteFunc(slices.Clone(listed), func(a *wire.Annotation) bool { return a.Type == wire.AnnotationType_ANNOTATION_VOTE })
	terms := r.poll(seq)
	if terms == nil { // the client may still show the poll, if only the key store was lost
		return append(others, &wire.Annotation{Type: wire.AnnotationType_ANNOTATION_VOTE, Incomplete: true})
	}
	sum := r.count(seq, terms, listed)
	if sum.Incomplete {
		r.takeFinalCounts(seq, sum, listed)
	}
	for _, tally := range sum.Tallies {
		tally.Users = tally.Users[:min(len(tally.Users), reactorsMax)]
	}
	return append(others, sum)
}
