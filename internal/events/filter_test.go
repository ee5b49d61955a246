package events

import (
	"bytes"
	"encoding/gob"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// received returns a value as another node decodes it.
func received[T any](t *testing.T, sent any) (got T) {
	t.Helper()
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(sent); err != nil {
		t.Fatal(err)
	}
	if err := gob.NewDecoder(&b).Decode(&got); err != nil {
		t.Fatal(err)
	}
	return got
}

func TestFilterTellsAllTypesApart(t *testing.T) {
	var all Filter
	for wanted := chat.MessageCreated; wanted <= laterTypesMax; wanted++ {
		if !all.passes(&chat.Change{Type: wanted}) {
			t.Errorf("the zero filter omits type %d", wanted)
		}
		f := received[Query](t, Query{Filter: FilterOf(wanted)}).Filter
		for other := chat.MessageCreated; other <= laterTypesMax; other++ {
			if got := f.passes(&chat.Change{Type: other}); got != (other == wanted || other == Gap) {
				t.Errorf("the filter for type %d passes type %d: %t", wanted, other, got)
			}
			if got := f.equal(FilterOf(other)); got != (other == wanted) {
				t.Errorf("the filters for the types %d and %d are equal: %t", wanted, other, got)
			}
		}
	}
}

func TestFilterBetweenReleases(t *testing.T) {
	type released struct { // Filter up to 0.4.0, where zero selects all types
		Types   uint32
		Tenants []parley.TenantID
	}
	for want, f := range map[uint32]Filter{
		1<<1 | 1<<0:   FilterOf(1, 32),
		1 << Gap:      FilterOf(33),
		1<<2 | 1<<Gap: FilterOf(2, 33),
	} {
		if got := received[released](t, f).Types; got != want {
			t.Errorf("a released node reads %+v as %#b, want %#b", f, got, want)
		}
	}
	if f := received[Filter](t, released{Types: 1 << 1}); !f.HasType(1) || f.HasType(33) {
		t.Errorf("a released node's filter for type 1 became %+v", f)
	}
}
