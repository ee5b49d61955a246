package events

import (
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Types is a set of the event types 1 to 32. The calls between nodes fix its
// width. There is no type 0, so type 32 has its bit.
type Types uint32

// The highest types in Filter.Types and in Filter.LaterTypes.
const (
	typesMax      = 32
	laterTypesMax = typesMax + 64
)

const _ = laterTypesMax - TypeMax // does not compile if a type fits neither set

// Filter selects events. The zero value selects all. FilterOf and ParseFilter set the types.
type Filter struct {
	Types   Types             // zero means all types, including the later ones
	Tenants []parley.TenantID // none means all

	// LaterTypes has the types from 33 on.
	LaterTypes uint64
}

// FilterOf returns a filter that selects the given types, or all if none is given.
func FilterOf(types ...chat.ChangeType) (f Filter) {
	for _, t := range types {
		if t <= typesMax {
			f.Types |= typeBit(t)
		} else {
			f.LaterTypes |= laterTypeBit(t)
			f.Types |= typeBit(Gap) // gaps always pass, and an empty Types would select everything
		}
	}
	return f
}

func typeBit(t chat.ChangeType) Types       { return 1 << (t % typesMax) }
func laterTypeBit(t chat.ChangeType) uint64 { return 1 << (t - typesMax - 1) }

// ParseFilter reads types in full (parley.message.created.v1), in short (message.created) or
// by prefix (message.*). No names means all types.
func ParseFilter(names []string) (Filter, error) {
	var types []chat.ChangeType
	for _, name := range names {
		prefix, wild := strings.CutSuffix(strings.TrimPrefix(strings.TrimSpace(name), "parley."), "*")
		before := len(types)
		for t := chat.MessageCreated; t <= TypeMax; t++ {
			if (wild && strings.HasPrefix(typeNames[t], prefix)) || typeNames[t] == strings.TrimSuffix(prefix, ".v1") {
				types = append(types, t)
			}
		}
		if len(types) == before {
			known := strings.Join(typeNames[1:], ", ")
			return Filter{}, fmt.Errorf("%w: unknown event type %.60q; the types are %s", parley.BadRequest, name, known)
		}
	}
	return FilterOf(types...), nil
}

// HasType reports whether the filter selects a type.
func (f *Filter) HasType(t chat.ChangeType) bool {
	switch {
	case f.Types == 0:
		return true
	case t <= typesMax:
		return f.Types&typeBit(t) != 0
	}
	return f.LaterTypes&laterTypeBit(t) != 0
}

func (f *Filter) passes(c *chat.Change) bool {
	if c.Type == Gap {
		return true
	}
	return f.HasType(c.Type) && (len(f.Tenants) == 0 || slices.Contains(f.Tenants, c.Tenant))
}

func (f *Filter) equal(o Filter) bool {
	return f.Types == o.Types && f.LaterTypes == o.LaterTypes && slices.Equal(f.Tenants, o.Tenants)
}
