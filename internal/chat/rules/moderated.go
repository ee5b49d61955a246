package rules

import "github.com/parleychat/parley"

// hashModerated is the hash in the record of a deleted message that somebody other than its author removed.
// Other deletions have 0 there. All flags of the record are in use.
const hashModerated = 1

// MarkModerated appends to the body of the backend's delete command that it is an act of moderation, unlike an erasure.
//
//	target  [root (5)]  [1]
func MarkModerated(b []byte) []byte { return append(b, 1) }

// deleteTail reads what follows the target of a delete command.
func (d *Decoder) deleteTail() (root parley.Seq, marked bool) {
	if n := len(d.Rest); (n == 1 || n == 6) && d.Rest[n-1] == 1 {
		d.Rest, marked = d.Rest[:n-1], true
	}
	return d.root(), marked
}

// moderates reports whether a valid delete command removes a message against its author.
func moderates(body []byte) bool {
	d := Decoder{Rest: body}
	t := d.Target()
	_, marked := d.deleteTail()
	return marked || (!t.Actor.IsZero() && t.Actor != t.Author)
}
