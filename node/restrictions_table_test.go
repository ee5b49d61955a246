package node

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// restriction is a row of the table that TestEveryWayBackRepeatsRestrictions runs against each way back in time.
//
// Every row has its own users and its own conversation {c}, with the owner ann, the admin mod and the member bob. eve is outside.
// A step is "ACTOR METHOD PATH BODY"; see scene.play.
type restriction struct {
	name   string
	covers string // the names of restrictionSources, separated by spaces
	room   bool   // {c} is a public channel, not a group

	before []string // the steps before the point to which the server goes back
	set    []string // the steps after it

	probe  string // a step that shows the restriction
	shows  string // what the probe's status and answer contain while it holds; after "!", what they lack
	undone string // if not empty, the restriction cannot be repeated, and a reported line has this text
	keeps  string // what the conversation's messages contain afterwards
}

const (
	bobWrites     = `backend POST /admin{c}/send {"from":"{bob}","text":"offensive"}`
	bobHasPhone   = "bob CONNECT " + phone
	readsMembers  = "bob GET {c}/members"
	readsMessages = "backend GET /admin{c}/messages"
	readsState    = "backend GET /admin{c}"
	setsHold      = "counsel PUT /admin{c}/hold"
	releasesHold  = "counsel DELETE /admin{c}/hold"
	future        = "2099-01-01T00:00:00Z"
)

var restrictions = []restriction{
	// Users and their credentials.
	{
		name: "an erasure with messages", covers: "retire erase evict unreact unannotate retract erase-keys erase-notes erase-device-lists",
		before: []string{bobWrites}, set: []string{"backend DELETE /admin/users/{bob}?messages=true"},
		probe: readsMessages, shows: "!offensive",
	},
	{
		name: "an erasure without messages", set: []string{"backend DELETE /admin/users/{bob}"},
		probe: "backend GET /admin/users/{bob}/export", shows: "404 ",
	},
	{
		name: "a hold, and then an erasure", covers: "hold", before: []string{bobWrites},
		set:   []string{setsHold, "backend DELETE /admin/users/{bob}?messages=true"},
		probe: readsState, shows: `"hold":true`, keeps: "offensive",
	},
	{
		name: "the release of a hold, and then a deletion", before: []string{bobWrites, setsHold},
		set:   []string{releasesHold, "backend DELETE /admin{c}/messages/{seq}"},
		probe: readsMessages, shows: "!offensive",
	},
	{
		name: "a suspension", covers: "suspend", set: []string{"backend PUT /admin/users/{bob}/suspension"},
		probe: readsMembers, shows: "403 ",
	},
	{
		name: "a revoked device", covers: "revoke key-removed end-revocation",
		before: []string{bobHasPhone}, set: []string{"bob DELETE /devices/" + dashed(phone)},
		probe: "bob GET /devices", shows: "!" + dashed(phone),
	},
	{
		name: "all devices revoked by the backend", before: []string{bobHasPhone}, set: []string{"backend DELETE /admin/users/{bob}/devices"},
		probe: "bob GET /devices", shows: "!" + dashed(phone),
	},
	{
		name: "a logout", covers: "withdraw", before: []string{bobHasPhone}, set: []string{"bob LOGOUT " + phone},
		probe: "bob GET /devices", shows: "!" + dashed(phone),
	},
	{
		name: "a revoked API key", before: []string{"operator CREATE key"}, set: []string{"operator REVOKE key"},
		probe: "key GET /admin{c}", shows: "401 ",
	},
	{
		name: "a block", covers: "block", set: []string{"bob PUT /blocks/{eve}"},
		probe: `eve POST /conversations {"kind":"group","title":"t","members":["{bob}"]}`, shows: "403 ",
	},
	{
		name: "a hidden last-seen time", covers: "profile LastSeenTo", set: []string{`bob PATCH /profile {"last_seen_to":"nobody"}`},
		probe: "bob GET /profile", shows: `"last_seen_to":"nobody"`,
	},
	{
		name: "hidden read receipts", covers: "HideReads", set: []string{`bob PATCH /profile {"hide_reads":true}`},
		probe: "bob GET /profile", shows: `"hide_reads":true`,
	},

	// Membership.
	{name: "a removal", covers: "remove", set: []string{"ann DELETE {c}/members/{bob}"}, probe: readsMembers, shows: "404 "},
	{name: "a leave", set: []string{"bob DELETE {c}/members/{bob}"}, probe: readsMembers, shows: "404 "},
	{
		name: "a demotion", covers: "role", set: []string{`ann PUT {c}/members/{mod}/role {"role":"member"}`},
		probe: "ann GET {c}/members", shows: `!"admin"`,
	},
	{
		name: "a revoked invitation", covers: "uninvite",
		before: []string{"ann POST {c}/invitations {}"}, set: []string{"ann DELETE /invitations/{code}"},
		probe: "eve GET /invitations/{code}", shows: "404 ",
	},
	{name: "a ban", covers: "ban", set: []string{"backend PUT /admin{c}/bans/{bob}"}, probe: readsMembers, shows: "404 "},
	{
		name: "a timed ban by a room's staff", room: true, set: []string{`mod PUT {c}/bans/{bob} {"until":"` + future + `"}`},
		probe: "backend GET /admin{c}/bans", shows: future,
	},
	{
		name: "a ban of a user who is newer", set: []string{"new GET /profile", "backend PUT /admin{c}/bans/{new}"},
		probe: "backend GET /admin{c}/bans", shows: "{new}", undone: "ban of user",
	},

	// Messages and conversations.
	{
		name: "a ban that deletes messages", before: []string{bobWrites},
		set:   []string{`backend PUT /admin{c}/bans/{bob} {"delete_messages":true}`},
		probe: readsMessages, shows: "!offensive",
	},
	{
		name: "the same before an erasure without messages", before: []string{bobWrites},
		set:   []string{`backend PUT /admin{c}/bans/{bob} {"delete_messages":true}`, "backend DELETE /admin/users/{bob}"},
		probe: readsMessages, shows: "!offensive",
	},
	{
		name: "a message deleted by an admin", covers: "delete",
		before: []string{bobWrites}, set: []string{"mod DELETE {c}/messages/{seq}?everyone=true"},
		probe: readsMessages, shows: "!offensive",
	},
	{
		name: "a message deleted by the backend", before: []string{bobWrites}, set: []string{"backend DELETE /admin{c}/messages/{seq}"},
		probe: readsMessages, shows: "!offensive",
	},
	{
		name: "a deleted conversation", covers: "delete-conversation purge-messages purge-follower purge-thread end-purge",
		set: []string{"backend DELETE /admin{c}"}, probe: readsMembers, shows: "404 ",
	},

	// Settings.
	{
		name: "only admins send", covers: "govern policy-1", set: []string{`ann PATCH {c} {"policy":{"admins_send":true}}`},
		probe: readsState, shows: `"admins_send":true`,
	},
	policyEnded("members_add", "policy-2"),
	policyEnded("members_edit", "policy-4"),
	policyEnded("open_history", "policy-8"),
	{name: "a timer", covers: "timer", set: []string{`ann PATCH {c} {"timer":86400}`}, probe: readsState, shows: `"timer":86400`},
	{
		name: "encryption", covers: "encrypt", set: []string{`ann PATCH {c} {"encrypted":true}`},
		probe: readsState, shows: `"encrypted":true`,
	},

	// Controls. An admin's freeze must not become the backend's, which no admin could lift.
	controlRow("backend", "freeze Frozen", false, `"frozen":true`, `"frozen_by_backend":true`),
	controlRow("mod", "", false, `"frozen":true`, `"controls":{"frozen":true}`),
	controlRow("backend", "control Locked", false, `"locked":true`, ""),
	controlRow("backend", "SlowMode", false, `"slow_mode":30`, ""),
	controlRow("mod", "", false, `"slow_mode":30`, ""),
	controlRow("backend", "Permissions", false, `"permissions":{"attach":"admin"}`, ""),
	controlRow("ann", "", false, `"permissions":{"attach":"admin"}`, ""),
	controlRow("backend", "Public", true, `"public":false`, `!"public":true`),
	controlRow("backend", "MaxLength", true, `"max_length":80`, ""),
	controlRow("mod", "", true, `"max_length":80`, ""),
	controlRow("backend", "JoinedBefore", true, `"joined_before":"2020-01-01T00:00:00Z"`, ""),
	controlRow("mod", "", true, `"joined_before":"2020-01-01T00:00:00Z"`, ""),
	{
		name: "a silence by the backend", covers: "silence",
		set:   []string{`backend PUT /admin{c}/members/{bob}/silence {"until":"` + future + `"}`},
		probe: readsMembers, shows: future,
	},
	{
		name:  "a silence by an admin who then leaves",
		set:   []string{`mod PUT {c}/members/{bob}/silence {"until":"` + future + `"}`, "mod DELETE {c}/members/{mod}"},
		probe: readsMembers, shows: future,
	},
	{
		name:  "a freeze by an admin who was promoted later",
		set:   []string{`ann PUT {c}/members/{bob}/role {"role":"admin"}`, `bob PATCH {c}/controls {"frozen":true}`},
		probe: readsState, shows: `"frozen":true`, undone: "change of the freeze",
	},
}

func policyEnded(name, covers string) restriction {
	return restriction{
		name: "the end of " + name, covers: covers,
		before: []string{fmt.Sprintf(`ann PATCH {c} {"policy":{%q:true}}`, name)},
		set:    []string{`ann PATCH {c} {"policy":{}}`},
		probe:  readsState, shows: "!" + name,
	}
}

// controlRow returns the row for a change of the controls. Without shows, the state must contain the change itself.
func controlRow(actor, covers string, room bool, change, shows string) restriction {
	path := "{c}"
	if actor == "backend" {
		path = "/admin{c}"
	}
	if shows == "" {
		shows = change
	}
	return restriction{
		name: fmt.Sprintf("%s by %s", change, actor), covers: covers, room: room,
		set:   []string{fmt.Sprintf("%s PATCH %s/controls {%s}", actor, path, change)},
		probe: readsState, shows: shows,
	}
}

// noRestrictions has the restrictionSources that take nobody's access away, by the reason.
var noRestrictions = map[string]string{
	"it gives access, which a way back may undo": "user create add follow invite join connect",
	"it is content, which goes back with the messages": "send edit revise finish fail react annotate rename describe report close-report " +
		"encrypted-edit encrypted-react encrypted-annotate note Name Picture Metadata Service NameIssued",
	"it changes only what the user sees or is notified of": "mark prefer hide mark-thread follow-thread set-push drop-push FollowThreads",
	"devices publish it again":                             "publish-keys claim-key handshake reset set-device-list",
	"the server does it by itself":                         "seen beat expire remind retime audit expire-audit",
	"it is the operator's configuration":                   "settings rules outbox epoch position trim",
}

// restrictionSources returns everything that could restrict someone: each command, and each part of those that have several.
func restrictionSources() (names []string) {
	for kind := range 256 {
		if name := rules.CommandName(uint8(kind)); name != "" {
			names = append(names, name)
		}
	}
	for _, change := range []reflect.Type{reflect.TypeFor[chat.ControlChange](), reflect.TypeFor[chat.ProfileChange]()} {
		for field := range change.Fields() {
			names = append(names, field.Name)
		}
	}
	for bit := range 8 {
		if parley.Policies&(1<<bit) != 0 {
			names = append(names, fmt.Sprint("policy-", 1<<bit))
		}
	}
	return names
}

func TestEveryRestrictionHasARow(t *testing.T) {
	t.Parallel()
	listed := make(map[string]int)
	for _, r := range restrictions {
		for name := range strings.FieldsSeq(r.covers) {
			listed[name]++
		}
	}
	for _, names := range noRestrictions {
		for name := range strings.FieldsSeq(names) {
			listed[name]++
		}
	}
	for _, name := range restrictionSources() {
		if listed[name] != 1 {
			t.Errorf("%q is listed %d times; give it a row in restrictions, or a reason in noRestrictions", name, listed[name])
		}
		delete(listed, name)
	}
	for name := range listed {
		t.Errorf("%q is listed, but there is no such command or part of one", name)
	}
}
