package activity

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Query selects the conversations that pass all of its filters.
type Query struct {
	Tenant   parley.TenantID
	Kind     parley.ConversationKind // 0 for any
	Members  []parley.UserID         // all have a role; followers of a channel have none
	Metadata []string                // each is a path, a colon and a value; see values
	NotFrom  []parley.UserID         // none has sent the last message, if there is one

	After Place // the last one of the previous page; zero for the first page
	Limit int
}

// Place is a position in a listing. Greater places come first.
type Place struct {
	Active       int64 // microseconds since 1970
	Conversation parley.ConversationID
}

func (p *Place) compare(o *Place) int {
	if p.Active != o.Active {
		return cmp.Compare(p.Active, o.Active)
	}
	return bytes.Compare(p.Conversation[:], o.Conversation[:])
}

// facts is what filters see of a conversation. It is a copy, so that metadata is parsed without
// the partition's lock.
type facts struct {
	tenant   parley.TenantID
	kind     parley.ConversationKind
	active   int64
	sender   parley.UserID
	members  []parley.UserID
	metadata string
}

func factsOf(row rules.Conversation) *facts {
	f := &facts{
		tenant: row.Tenant(), kind: row.Kind(), active: row.Active(), sender: row.LastSender(),
		members: make([]parley.UserID, 0, row.Present()), metadata: row.Info().Metadata,
	}
	for i := range row.Members() {
		if m := row.Place(i); m.Role() != 0 {
			f.members = append(f.members, m.User())
		}
	}
	return f
}

// listed reports whether a row, which may be a companion's, is that of a conversation that listings show.
func listed(row rules.Conversation) bool {
	return row[0] == rules.ConversationVersion && !row.Dormant() && !row.Deleted()
}

func (q *Query) matches(f *facts) bool {
	otherKind := q.Kind != 0 && f.kind != q.Kind
	if f.tenant != q.Tenant || otherKind || slices.Contains(q.NotFrom, f.sender) || !containsAll(f.members, q.Members) {
		return false
	}
	return len(q.Metadata) == 0 || containsAll(values(f.metadata), q.Metadata)
}

func containsAll[T comparable](have, want []T) bool {
	return !slices.ContainsFunc(want, func(v T) bool { return !slices.Contains(have, v) })
}

// values returns "path:value" for each string, number, boolean and null in a JSON object. Dots join
// the keys of nested objects, and the elements of an array have the array's path.
func values(metadata string) []string {
	if metadata == "" {
		return nil
	}
	d := json.NewDecoder(strings.NewReader(metadata))
	d.UseNumber()
	var object map[string]any
	if d.Decode(&object) != nil { // apply does not check metadata
		return nil
	}
	var all []string
	for key, v := range object {
		all = appendValues(all, key, v)
	}
	return all
}

func appendValues(all []string, path string, v any) []string {
	switch v := v.(type) {
	case map[string]any:
		for key, inner := range v {
			all = appendValues(all, path+"."+key, inner)
		}
	case []any:
		for _, inner := range v {
			all = appendValues(all, path, inner)
		}
	case string:
		all = append(all, path+":"+v)
	case json.Number:
		all = append(all, path+":"+v.String())
	case bool:
		all = append(all, path+":"+strconv.FormatBool(v))
	default:
		all = append(all, path+":null")
	}
	return all
}
