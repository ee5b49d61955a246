package events

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestCompositeCursor(t *testing.T) {
	c, err := parseComposite("a", 8)
	if err != nil || c.at(7) != "a" || c.text(8) != "a" {
		t.Fatalf("a plain cursor is %v, %v", c, err)
	}
	c.set(shard.Range{From: 2, To: 4}, "b")
	c.set(shard.Range{From: 6, To: 8}, "c")
	const want = "0.a~2.b~4.a~6.c"
	c, err = parseComposite(c.text(8), 8)
	if err != nil || c.text(8) != want || c.at(3) != "b" {
		t.Errorf("got %q, %v, want %q", c.text(8), err, want)
	}
	for _, bad := range []string{"~", "1.a~2.b", "0.a~8.b", "0.a~2.", "0.a~x.b", "0.a~-1.b"} {
		if _, err := parseComposite(bad, 8); !errors.Is(err, parley.BadRequest) {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

func TestMergeOfShards(t *testing.T) {
	strict.Test(t)
	// An event's time is also its text and its cursor, so equal times are one command.
	shardWith := func(more bool, times ...int64) *part {
		p := &part{stretch: stretch{Page: Page{More: more}}}
		for _, at := range times {
			p.Events, p.Marks = append(p.Events, json.RawMessage(fmt.Sprint(at))), append(p.Marks, mark{Time: at, Cursor: fmt.Sprint(at)})
		}
		return p
	}
	for _, c := range []struct {
		a, b  *part
		limit int
		want  string
	}{
		{shardWith(false, 1, 4), shardWith(false, 2, 3), 9, "[1 2 3 4] 4 3"},
		{shardWith(false, 1, 4), shardWith(true, 2, 3), 9, "[1 2 3] 1 3"},
		{shardWith(false, 1, 4), shardWith(false, 2, 2, 3), 2, "[1 2 2] 1 2"},
		{shardWith(false, 1), shardWith(true), 9, "[]  "},
	} {
		page := merge([]*part{c.a, c.b}, c.limit)
		if got := fmt.Sprintf("%s %s %s", page.Events, c.a.Start, c.b.Start); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
