package rest

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// The key of an imported message comes from the request's key, the author's ID, and the message's position among that author's.
// In a request with another list, or after an author's name has got a new user, a stored message would have a new key.
// So the key store also remembers a digest of the list, and the ID of each author, in the form of an addressee.

var (
	errOtherList = fmt.Errorf("%w: this Idempotency-Key was used for another list of messages, so nothing was stored; "+
		"repeat that request unchanged to get its outcomes", parley.NumberReused)
	errAuthorErased = fmt.Errorf("%w: the author was erased after the first request with this key", parley.UnknownUser)
)

// bindImportKey ties a key to the authors and times of its first request. Call release after a request whose outcomes are known.
// It frees the key again if nothing can have been stored with it.
func (o *outboxes) bindImportKey(tenant parley.TenantID, in *importInput, all []letter) (release func() error, _ error) {
	release = func() error { return nil }
	if in.Key == "" {
		return release, nil
	}
	scope, digest := fmt.Appendf(nil, "%d %v", tenant, in.id()), sha256.New()
	entries := []addressee{{Key: newKeyID(in.Key, []byte("import list"), scope)}}
	entryOf := make(map[string]int) // by author
	for i := range all {
		m := &in.Body.Messages[i]
		_, _ = fmt.Fprintf(digest, "%q %d\n", m.From, m.At.UnixMicro())
		if entryOf[m.From] == 0 && all[i].err == nil {
			entryOf[m.From] = len(entries)
			entries = append(entries, addressee{
				newKeyID(in.Key, []byte("import author"), scope, []byte(m.From)), parley.ConversationID(all[i].from.User),
			})
		}
	}
	entries[0].Conversation = parley.ConversationID(digest.Sum(nil))
	now := o.now()
	first, err := o.keys.findAddressees(entries, now)
	if err != nil {
		return nil, err
	}
	if !first[0].IsZero() && first[0] != entries[0].Conversation {
		return nil, errOtherList
	}
	for i := range all {
		if e := entryOf[in.Body.Messages[i].From]; e != 0 && !first[e].IsZero() && first[e] != entries[e].Conversation {
			all[i].err = errAuthorErased
		}
	}
	var fresh []addressee
	for i := range entries {
		if first[i].IsZero() {
			fresh = append(fresh, entries[i])
		}
	}
	if len(fresh) == 0 {
		return release, nil
	}
	return func() error {
		if !first[0].IsZero() || slices.ContainsFunc(all, mayBeStored) {
			return nil
		}
		for i := range fresh {
			fresh[i].Conversation = parley.ConversationID{}
		}
		return o.keys.putAddressees(fresh, now)
	}, o.keys.putAddressees(fresh, now)
}

func mayBeStored(l letter) bool {
	return l.err == nil || isTemporary(l.err) || errors.Is(l.err, parley.NumberReused)
}
