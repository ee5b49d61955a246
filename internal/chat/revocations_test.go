package chat

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
)

type keySet map[string]bool

func (s keySet) Set(_ context.Context, changes ...engine.Value) error {
	for _, c := range changes {
		s[c.Key] = true
		if c.Value == nil {
			delete(s, c.Key)
		}
	}
	return nil
}

func (s keySet) List(_, after string, limit int) (page []engine.Value, err error) {
	for _, key := range slices.Sorted(maps.Keys(s)) {
		if key > after && len(page) < limit {
			page = append(page, engine.Value{Key: key})
		}
	}
	return page, nil
}

func TestOldDeparturesLeaveTheListOfRevocations(t *testing.T) {
	const days, perDay = 100, 8
	var replicated, standalone revocationList
	table, disk := keySet{}, vfs.NewMem()
	for i := range days * perDay {
		e := revocation.Entry{At: time.Unix(1e9, 0).Add(time.Duration(i) * 24 * time.Hour / perDay).UnixMicro(), Kind: revocation.Removal}
		if i%perDay != 0 {
			e.Value = revocation.Left
		}
		if err := replicated.set(t.Context(), table, []string{e.String()}, e.At); err != nil {
			t.Fatal(err)
		}
		if err := standalone.write(disk, "", []string{e.String()}, e.At); err != nil {
			t.Fatal(err)
		}
	}
	f, err := disk.Open(revocation.File)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	for name, list := range map[string]string{"file": string(text), "values": strings.Join(slices.Collect(maps.Keys(table)), " ")} {
		left, removed, least := strings.Count(list, "-1-removal"), strings.Count(list, "-0-removal"), 35*(perDay-1)
		if removed != days || left < least || left > least+sweepEvery {
			t.Errorf("the %s: %d removals and %d departures, want %d and about %d", name, removed, left, days, least)
		}
	}
}
