package export

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Kind is a kind of record.
type Kind int

// The kinds, in the order of the report.
const (
	Users Kind = iota
	Conversations
	Members
	Messages
	Files
	Reactions
	Pins
)

var kindNames = [...]string{"users", "conversations", "members", "messages", "files", "reactions", "pins"}

// String returns the plural noun.
func (k Kind) String() string { return kindNames[k] }

// Counts has a number for each Kind.
type Counts [len(kindNames)]int

// Add adds other counts, multiplied by a factor.
func (c *Counts) Add(other Counts, factor int) {
	for kind, n := range other {
		c[kind] += n * factor
	}
}

// reasonsMax limits the rows of the summary. A reason can name a host or a field of the export.
const reasonsMax = 200

// Report accounts for every record of an export. Its methods are safe for concurrent use.
type Report struct {
	Details io.Writer // gets a line of JSON for each skipped or changed record; its owner checks for errors

	mu                       sync.Mutex
	Total, Migrated, Skipped Counts
	Existing                 int // migrated messages that an earlier run has stored
	Failed                   int // conversations and messages that the server has refused
	rows                     map[reason]*row
	warnings                 []string
}

type reason struct {
	outcome string
	kind    Kind
	text    string
}

type row struct {
	count   int
	example string
}

func (r *Report) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// Found counts records of the export.
func (r *Report) Found(c Counts) { r.locked(func() { r.Total.Add(c, 1) }) }

// Done counts records that the server has.
func (r *Report) Done(c Counts) { r.locked(func() { r.Migrated.Add(c, 1) }) }

// Exists counts messages that an earlier run has stored.
func (r *Report) Exists(n int) { r.locked(func() { r.Existing += n }) }

// Fail counts a refusal.
func (r *Report) Fail() { r.locked(func() { r.Failed++ }) }

// Warn adds a remark about the whole migration.
func (r *Report) Warn(text string) { r.locked(func() { r.warnings = append(r.warnings, text) }) }

// Skip lists records that are not migrated.
func (r *Report) Skip(c Counts, where, why string) {
	r.locked(func() {
		r.Skipped.Add(c, 1)
		for kind, n := range c {
			if n > 0 {
				r.list(reason{"skipped", Kind(kind), why}, n, where)
			}
		}
	})
}

// Change lists a record that differs from the source.
func (r *Report) Change(kind Kind, where, how string) {
	r.locked(func() { r.list(reason{"changed", kind, how}, 1, where) })
}

func (r *Report) list(why reason, n int, where string) {
	if r.Details != nil {
		_ = json.NewEncoder(r.Details).Encode(map[string]any{
			"outcome": why.outcome, "kind": kindNames[why.kind], "count": n, "reason": why.text, "where": where,
		})
	}
	if r.rows == nil {
		r.rows = map[reason]*row{}
	}
	if r.rows[why] == nil && len(r.rows) >= reasonsMax {
		why.text = "other reasons, which --report lists"
	}
	x := cmp.Or(r.rows[why], &row{example: where})
	x.count, x.example, r.rows[why] = x.count+n, min(x.example, where), x
}

// String returns the summary.
func (r *Report) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var b strings.Builder
	const columns = "%-13v %10v %10v %10v\n"
	fmt.Fprintf(&b, columns, "", "in export", "migrated", "skipped")
	for kind, name := range kindNames {
		fmt.Fprintf(&b, columns, name, r.Total[kind], r.Migrated[kind], r.Skipped[kind])
	}
	if r.Existing > 0 {
		fmt.Fprintf(&b, "\nMessages: %d new, %d already stored.\n", r.Migrated[Messages]-r.Existing, r.Existing)
	}
	heading := ""
	for _, why := range slices.SortedFunc(maps.Keys(r.rows), func(a, b reason) int {
		return cmp.Or(cmp.Compare(b.outcome, a.outcome), cmp.Compare(a.kind, b.kind), cmp.Compare(a.text, b.text))
	}) {
		if next := why.outcome + " " + kindNames[why.kind]; next != heading {
			heading = next
			fmt.Fprintf(&b, "\n%s%s:\n", strings.ToUpper(next[:1]), next[1:])
		}
		fmt.Fprintf(&b, "%8d  %s (%s)\n", r.rows[why].count, why.text, r.rows[why].example)
	}
	if len(r.warnings) > 0 {
		fmt.Fprintf(&b, "\nWarnings:\n  %s\n", strings.Join(r.warnings, "\n  "))
	}
	return b.String()
}
