// Package requests says which shard serves each type of request, and whether a gateway may repeat it.
// It also limits the rate of those that reach other users.
// Its table is generated from the comments on the fields of Request in wire/parley.proto.
package requests

import "encoding/base64"

// Shard says where a type of request goes.
type Shard uint8

// The values of a declaration's shard, and Unknown for a request without a known body.
const (
	Unknown            Shard = iota // the user's home, which rejects it
	Home                            // the user's home
	Conversation                    // the shard of its conversation
	ConversationOrHome              // the same, or the home if it names no conversation
	Invitation                      // the shard of the conversation in its code
	Several                         // package route splits it or merges the replies
)

// invited returns the conversation of an invitation code, or nil. A code is the conversation's ID
// and a secret of 16 bytes.
func invited(code string) []byte {
	b, err := base64.RawURLEncoding.DecodeString(code)
	if err != nil || len(b) != 32 {
		return nil
	}
	return b[:16]
}
