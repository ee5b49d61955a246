package shard_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestMap(t *testing.T) {
	m := shard.NewMap(256, 128, 0, 128, 300).With(shard.Range{From: 128, To: 129})
	if got := fmt.Sprint(m); got != "[0-127 128-128 129-255]" {
		t.Fatal(got)
	}
	for p := range parley.PartitionID(256) {
		if r := m.Owner(p); !r.Has(p) || !shard.SetOf(p).Meets(r) || shard.SetOf(p).Meets(m.Owner(p^128)) {
			t.Errorf("the owner of %d is %v", p, r)
		}
	}
}

var owner = shard.Method[string, shard.Range]{Name: "owner"}

func lead(c *shardtest.Cluster, r shard.Range) *shard.Peers {
	p := c.Lead(r)
	owner.Handle(p, func(_ context.Context, in string) (shard.Range, error) {
		if in != "" {
			return r, fmt.Errorf("%w: %s", parley.UnknownUser, in)
		}
		return r, nil
	})
	return p
}

// The caller's map lacks a split until its first attempt has been made.
func TestStaleMapGivesNoPartialAnswer(t *testing.T) {
	strict.Test(t)
	testenv.Simulate(t, func(t *testing.T) {
		stale, current := shard.NewMap(256, 128), shard.NewMap(256, 128, 192)
		c := shardtest.New(t, stale)
		p := lead(c, current[0])
		lead(c, current[1])
		lead(c, current[2])
		var got shard.Map
		err := owner.Each(t.Context(), p, p.All(), func(shard.Range) string {
			c.SetMap(current)
			return ""
		}, func(_, r shard.Range) { got = append(got, r) })
		slices.SortFunc(got, func(a, b shard.Range) int { return int(a.From) - int(b.From) })
		if err != nil || !slices.Equal(got, current) {
			t.Fatal(got, err)
		}
	})
}

func TestErrors(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		m := shard.NewMap(256, 128)
		c := shardtest.New(t, m)
		p := lead(c, m[0])
		lead(c, m[1])
		if _, err := owner.Call(t.Context(), p, 200, "ann"); !errors.Is(err, parley.UnknownUser) || err.Error() != "unknown_user: ann" {
			t.Error(err)
		}
		c.Stop(128)
		answers := 0
		p.Close() // an attempt on a broken connection may have been sent
		err := owner.Each(t.Context(), p, p.All(), func(shard.Range) string { return "" }, func(_, _ shard.Range) { answers++ })
		if !errors.Is(err, shard.ErrUnreachable) || !errors.Is(err, parley.Unavailable) || answers != 1 {
			t.Error(answers, err)
		}
	})
}

// A caller takes ErrUnreachable as permission to do the work elsewhere, such as creating a group.
func TestLostAnswerIsNotUnreachable(t *testing.T) {
	testenv.Simulate(t, func(t *testing.T) {
		m := shard.NewMap(256, 128)
		c := shardtest.New(t, m)
		p := c.Lead(m[0])
		owner.Handle(c.Lead(m[1]), func(context.Context, string) (shard.Range, error) {
			c.Stop(128)
			return m[1], nil
		})
		if _, err := owner.Call(t.Context(), p, 200, ""); errors.Is(err, shard.ErrUnreachable) || !errors.Is(err, parley.Unavailable) {
			t.Error(err)
		}
	})
}
