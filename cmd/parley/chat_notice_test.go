package main

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

func TestChatShowsNoticesAndFreezes(t *testing.T) {
	order := client.Extras{Card: `{"type":"shop.order"}`}
	for want, m := range map[string]client.Message{
		"(operator): made Sale":                       {Event: &client.SystemEvent{Type: parley.EventCreated, Title: "Sale", ByOperator: true}},
		"(operator): made the conversation read-only": {Event: &client.SystemEvent{Type: parley.EventFrozen, ByOperator: true}},
		"ann: reopened the conversation":              {From: "ann", Event: &client.SystemEvent{Type: parley.EventUnfrozen}},
		"(notice) shop: paid (card shop.order)":       {From: "shop", Notice: true, Kind: parley.KindText, Body: []byte("paid"), Extras: order},
		"(notice): paid":                              {Notice: true, Kind: parley.KindText, Body: []byte("paid")},
	} {
		if got := chatFrom(&m) + ": " + chatText(&m); got != want {
			t.Errorf("shown as %q, want %q", got, want)
		}
	}
}
