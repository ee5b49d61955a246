package wire

import (
	"maps"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

const sampleCard = `{"type":"shop.offer"}`

var sampleOverrides = []*Override{
	{Permission: Permission_PERMISSION_ATTACH, Role: Role_ROLE_ADMIN}, {Permission: Permission_PERMISSION_LEAVE, Nobody: true},
}

func withControlRequests(all map[string]*Request) map[string]*Request {
	maps.Copy(all, map[string]*Request{
		"control": {Id: 93, Control: &Control{
			Conversation: conversation, Frozen: new(true), SlowMode: new(uint32(30)), Permissions: sampleOverrides,
		}},
		"control_limits": {Id: 140, Control: &Control{Conversation: conversation, MaxLength: new(uint32(300)), JoinedBefore: new(int64(0))}},
		"control_public": {Id: 120, Control: &Control{Conversation: conversation, Public: new(true)}},
		"join_room":      {Id: 121, Join: &Join{ExternalId: "match-17"}},
		"of_reader":      {Id: 141, Push: &GetPush{}, ReadOnly: true},
		"ban": {Id: 122, ChangeMembers: &ChangeMembers{
			Conversation: conversation, Ban: []string{"bob"}, Unban: []string{"cem"}, BanUntil: at, DeleteMessages: true,
		}},
		"silence":       {Id: 94, Silence: &Silence{Conversation: conversation, User: "bob", Until: at}},
		"edit_card":     {Id: 95, Edit: &Edit{Conversation: conversation, Seq: 41, Card: new(sampleCard)}},
		"send_markdown": {Id: 97, Send: &Send{Conversation: conversation, Kind: Kind_KIND_TEXT, Text: "# Hi", Markdown: true}},
		"finish_failed": {Id: 98, FinishText: &FinishText{Conversation: conversation, Seq: 41, Text: "# Hi", Failed: true}},
		"send_card": {Id: 96, Send: &Send{
			Conversation: conversation, Stream: 1, Number: 1, Kind: Kind_KIND_TEXT, Text: "Offer", Card: sampleCard, MentionsEveryone: true,
		}},
	})
	return all
}

func withControlMessages(all map[string]*ServerMessage) map[string]*ServerMessage {
	maps.Copy(all, map[string]*ServerMessage{
		"welcome_features": {Welcome: &Welcome{User: "ann", Features: []string{"cards", "controls"}}},
		"welcome_limits":   {Welcome: &Welcome{User: "ann", CannotCreate: true, EditWindowMs: 60_000, DeleteWindowMs: 120_000}},
		"message_failed":   {Message: &Message{Seq: 41, Text: "# Hi", Markdown: true, Failed: true}},
		"amendment_failed": {Amendment: &Amendment{Seq: 41, Body: &Body{Text: "# Hi", Failed: true}}},
		"notice":           {Message: &Message{Seq: 41, Text: "Offer", Card: sampleCard, Notice: true, Silent: true, MentionsEveryone: true}},
		"amendment_card":   {Amendment: &Amendment{Seq: 41, Body: &Body{Text: "Offer", Card: sampleCard}}},
		"members_service":  {ReplyTo: 1, Members: &Members{Members: []*Member{{User: "shop", Service: true, SilencedUntil: at}}}},
		"profiles_service": {ReplyTo: 1, Profiles: &Profiles{Profiles: []*Profile{{User: "shop", Service: true}}}},
		"message_room":     {Message: &Message{Seq: 41, From: "ann", FromName: "Ann", FromPicture: "https://example.com/a", FromStaff: true}},
		"state_limits":     {State: &State{Conversation: conversation, Controls: &Controls{MaxLength: 300, JoinedBefore: 1 << 50}}},
		"welcome_reader":   {Welcome: &Welcome{User: "ann", ReadOnly: true}},
		"device_in_login":  {Devices: &Devices{Devices: []*Device{{ChecksReadOnly: true}}}},
		"state_public":     {State: &State{Conversation: conversation, Controls: &Controls{Public: true}}},
		"state_removed":    {State: &State{Conversation: conversation, Left: true, Removed: true}},
		"state_controls": {State: &State{
			Conversation: conversation, BackendOwned: true, May: 1, SilencedUntil: at, MayAfterSilence: 3,
			Controls: &Controls{Frozen: true, FrozenByBackend: true, SlowMode: 30, Permissions: sampleOverrides, Locked: true},
		}},
	})
	return all
}

func cardContentSample() *Content {
	return &Content{Text: "Offer", Card: sampleCard, MentionsEveryone: true, Markdown: true}
}

func TestCardContentGolden(t *testing.T) {
	b, err := cardContentSample().MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	if want := "\x1a\x05Offer\x72\x15" + sampleCard + "\x78\x01\x80\x01\x01"; string(b) != want {
		t.Errorf("got %q, want %q", b, want)
	}
}

func TestPermissionsHaveTheStoredNumbers(t *testing.T) {
	for n, name := range Permission_name {
		if want := "PERMISSION_" + strings.ToUpper(parley.Permission(n).String()); name != want {
			t.Errorf("permission %d is %s, want %s", n, name, want)
		}
	}
}
