package compat

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// feature recognises the commands that use a field, a flag or a type of annotation.
type feature func(c engine.Command) bool

// features lists what a rules version adds besides kinds of command. The list of a released version
// is frozen with it, because its baseline has results for each entry.
var features = map[uint32]map[string]feature{
	rules.Version6: {
		"notice":              sendWith(func(x parley.Extras) bool { return x.Notice }),
		"silent message":      sendWith(func(x parley.Extras) bool { return x.Silent }),
		"mention of everyone": sendWith(func(x parley.Extras) bool { return x.MentionsEveryone }),
		"card":                sendWith(func(x parley.Extras) bool { return x.Card != "" }),
		"Markdown":            sendWith(func(x parley.Extras) bool { return x.Markdown }),
		"thread-only reply":   sendWith(func(x parley.Extras) bool { return x.ThreadOnly }),
		"reply in a timeline": sendWith(func(x parley.Extras) bool { return x.Thread != 0 && !x.ThreadOnly }),

		"pin":               annotation(rules.KindAnnotate, parley.AnnotationPin),
		"vote":              annotation(rules.KindAnnotate, parley.AnnotationVote),
		"closed poll":       annotation(rules.KindAnnotate, parley.AnnotationPollClosed),
		"encrypted vote":    annotation(rules.KindEncryptedAnnotate, parley.AnnotationVote),
		"encrypted closing": annotation(rules.KindEncryptedAnnotate, parley.AnnotationPollClosed),
		"anonymous vote":    annotateWith(func(a rules.Annotate) bool { return a.Terms.Anonymous }),
		"vote in a channel": annotateWith(func(a rules.Annotate) bool { return a.Type == parley.AnnotationVote && a.Conversation.IsChannel() }),
		"removed value":     annotateWith(func(a rules.Annotate) bool { return len(a.Value) == 0 }),

		"mark of the timeline": markWith(parley.ReadTimeline),
		"mark of all threads":  markWith(parley.ReadAll),

		"deleted reply": bodyOf(rules.KindDelete, func(b []byte) bool { return len(b) == rules.TargetSize+rootSize }),
		"expired reply": bodyOf(rules.KindExpire, func(b []byte) bool { return (len(b)-expireHeaderSize)%expireAuthorSize == rootSize }),
		"timed ban":     bodyOf(rules.KindBan, func(b []byte) bool { return len(b) > permanentBanSize }),

		"service account":            bodyOf(rules.KindProfile, func(b []byte) bool { return b[idSize]&rules.ChangeService != 0 }),
		"backend-owned conversation": bodyOf(rules.KindCreate, func(b []byte) bool { return parley.UserID(b[idSize:]).IsZero() }),
		"creation with controls":     bodyOf(rules.KindCreate, createsWithControls),
	},
	rules.Version7: {
		"creation of a room":  bodyOf(rules.KindCreate, createsRoom),
		"public channel":      controlEndingWith(rules.ControlChange{}.WithPublic(true)),
		"follow_threads":      controlEndingWith(rules.ControlChange{}.WithFollowThreads(true)),
		"followers who edit":  permission(parley.MayEdit, parley.RoleMember),
		"permission thread":   permission(parley.MayThread, parley.RoleAdmin),
		"permission poll":     permission(parley.MayPoll, parley.RoleAdmin),
		"permission call":     permission(parley.MayCall, parley.RoleOwner),
		"restricted leaving":  permission(parley.MayLeave, parley.RoleAdmin),
		"join without a code": bodyOf(rules.KindJoin, func(b []byte) bool { return bytes.HasPrefix(b[2*idSize:], make([]byte, idSize)) }),
		"ban by staff":        staffBan(func(x rules.Ban) bool { return x.On && x.Until == 0 }),
		"timed ban by staff":  staffBan(func(x rules.Ban) bool { return x.Until != 0 }),
		"ban lifted by staff": staffBan(func(x rules.Ban) bool { return !x.On }),

		"ringing call":      callWith(func(c rules.Call) bool { return c.Phase == rules.PhaseRinging }),
		"active video call": callWith(func(c rules.Call) bool { return c.Phase == rules.PhaseActive && c.Video }),
		"missed call":       callWith(func(c rules.Call) bool { return c.Phase == rules.PhaseMissed }),
		"declined call":     callWith(func(c rules.Call) bool { return c.Phase == rules.PhaseDeclined }),
		"moved call":        callWith(func(c rules.Call) bool { return c.Phase == rules.PhaseEnded && c.Moved }),
		"successor call":    callWith(func(c rules.Call) bool { return c.Follows != 0 }),
		"call answer":       annotation(rules.KindAnnotate, parley.AnnotationCallAnswer),

		"mention in a thread":   sendWith(func(x parley.Extras) bool { return x.ThreadOnly && x.MentionsEveryone }),
		"reminder of a reply":   bodyOfSize(rules.KindRemind, rules.TargetSize+rootSize),
		"reminder with a block": bodyOfSize(rules.KindRemind, rules.TargetSize+blockedCountsSize),
		"leaving after a block": bodyOfSize(rules.KindRemove, 3*idSize+1),
		"moderated message":     bodyOfSize(rules.KindDelete, rules.TargetSize+1),
		"moderated reply":       bodyOfSize(rules.KindDelete, rules.TargetSize+rootSize+1),
		"suspension with terms": bodyOf(rules.KindSuspend, func(b []byte) bool { return rules.SuspendedUntil(b) != 0 }),
		"end of a suspension":   bodyOf(rules.KindSuspend, func(b []byte) bool { return b[idSize] == 0 && len(b) > idSize+1 }),
		"name from a token":     bodyOf(rules.KindProfile, func(b []byte) bool { return b[idSize]&rules.ChangeNameIssued != 0 }),
	},
	rules.Version8: {
		"max_length":           controlEndingWith(rules.ControlChange{}.WithMaxLength(300)),
		"joined_before":        bodyOf(rules.KindControl, setsJoinedBefore),
		"end of joined_before": controlEndingWith(rules.ControlChange{}.WithJoinedBefore(rules.TimeOf(0))),
		"creation with a limit": bodyOf(rules.KindCreate, func(b []byte) bool {
			return createsWithControls(b) && bytes.HasSuffix(b, rules.ControlChange{}.WithMaxLength(40))
		}),

		"withdrawn permission":          channelPermission(byUser, parley.MayAttach, parley.RoleAdmin),
		"returned permission":           channelPermission(byUser, parley.MayEdit, parley.RoleMember),
		"withdrawal ended by a backend": channelPermission(byBackend, parley.MayDelete, parley.RoleAdmin),
		"erased owner of a room":        bodyOf(rules.KindRemove, func(b []byte) bool { return len(b) == 3*idSize+1 && byBackend(b) }),
	},
	rules.Version9: {
		"start of a hold": bodyOf(rules.KindHold, func(b []byte) bool { return b[2*idSize] == 1 }),
		"end of a hold":   bodyOf(rules.KindHold, func(b []byte) bool { return b[2*idSize] == 0 }),
		"APNs topic":      bodyOf(rules.KindSetPush, setsTopic),

		"imported notice":              sendWith(func(x parley.Extras) bool { return x.Notice && !x.Imported.IsZero() }),
		"imported edit":                importsEdit,
		"imported reaction":            importedReaction(func(emoji string) bool { return emoji != "" }),
		"imported end of a reaction":   importedReaction(func(emoji string) bool { return emoji == "" }),
		"imported hiding in a channel": bodyOf(rules.KindHide, importsHiding),
		"imported totals of a poll": annotateWith(func(a rules.Annotate) bool {
			return a.Type == parley.AnnotationVote && a.Actor.IsZero() && len(a.Value) > 2
		}),
	},
}

// histories lists what a rules version adds that no single command shows. The commands of a log are in no order.
var histories = map[uint32]map[string]func(log []engine.Command) bool{
	rules.Version8: {
		"silence of a former member":   silencesFormer(false),
		"silence of a former follower": silencesFormer(true),
		"user with 257 revocations":    func(log []engine.Command) bool { return mostRevocations(log) >= 257 },
	},
}

// Sizes in the bodies of commands, from docs/internals/format.
const (
	idSize           = 16
	rootSize         = 5
	expireHeaderSize = idSize + 3*8 + 4
	expireAuthorSize = idSize + 8
	permanentBanSize = 2*idSize + 1

	blockedCountsSize = 2 * 4
	timeSize          = 8
	tokenDigestSize   = 16
)

func bodyOf(kind uint8, matches func(body []byte) bool) feature {
	return func(c engine.Command) bool { return c.Kind == kind && matches(c.Body) }
}

func bodyOfSize(kind uint8, size int) feature {
	return bodyOf(kind, func(body []byte) bool { return len(body) == size })
}

func sendWith(matches func(parley.Extras) bool) feature {
	return bodyOf(rules.KindSend, func(body []byte) bool {
		x, _, ok := rules.ContentOf(body)
		return ok && matches(x)
	})
}

func annotation(kind uint8, t parley.AnnotationType) feature {
	return bodyOf(kind, func(body []byte) bool { return body[rules.TargetSize] == byte(t) })
}

func annotateWith(matches func(rules.Annotate) bool) feature {
	return bodyOf(rules.KindAnnotate, func(body []byte) bool {
		a, ok := rules.AnnotateOf(body)
		return ok && matches(a)
	})
}

func markWith(scope parley.ReadScope) feature {
	return bodyOf(rules.KindMark, func(body []byte) bool {
		d := rules.Decoder{Rest: body[2*idSize:]}
		for len(d.Rest) > 1 && !d.Bad { // the scope follows pairs of numbers
			_, _ = d.Varint(), d.Varint()
		}
		return slices.Equal(d.Rest, []byte{byte(scope)})
	})
}

func createsWithControls(body []byte) bool {
	d := rules.Decoder{Rest: body[2*idSize:]}
	_, _, _ = d.U8(), d.Text(), d.Users()
	return d.U8()&rules.CreateWithControls != 0
}

func createsRoom(body []byte) bool {
	room := rules.ControlChange{}.WithPermission(parley.MaySend, parley.RoleMember).WithPublic(true)
	return createsWithControls(body) && bytes.HasSuffix(body, room)
}

func controlEndingWith(change rules.ControlChange) feature {
	return bodyOf(rules.KindControl, func(body []byte) bool { return bytes.HasSuffix(body, change) })
}

func permission(p parley.Permission, least parley.Role) feature {
	return bodyOf(rules.KindControl, func(body []byte) bool {
		_, _, permissions := rules.ControlChangeOf(body)
		return permissions[p] == least
	})
}

// byBackend reports whether a command that begins with a conversation and an actor has no actor.
func byBackend(body []byte) bool { return parley.UserID(body[idSize:]).IsZero() }

func byUser(body []byte) bool { return !byBackend(body) }

func channelPermission(by func(body []byte) bool, p parley.Permission, least parley.Role) feature {
	return func(c engine.Command) bool {
		return permission(p, least)(c) && parley.ConversationID(c.Body).IsChannel() && by(c.Body)
	}
}

func setsJoinedBefore(body []byte) bool {
	micros := int64(binary.LittleEndian.Uint64(body[len(body)-timeSize:]))
	return micros > 0 && bytes.HasSuffix(body, rules.ControlChange{}.WithJoinedBefore(rules.TimeOf(micros)))
}

func setsTopic(body []byte) bool {
	d := rules.Decoder{Rest: body[2*idSize+tokenDigestSize+timeSize:]}
	return d.PushAddress().Topic != ""
}

func importsEdit(c engine.Command) bool {
	if c.Kind != rules.KindRevise {
		return false
	}
	r, ok := rules.RevisionOf(&c)
	return ok && r.Imported != 0
}

func importedReaction(matches func(emoji string) bool) feature {
	return bodyOf(rules.KindReact, func(body []byte) bool {
		d := rules.Decoder{Rest: body[rules.TargetSize:]}
		return matches(d.Text()) && slices.Equal(d.Rest, []byte{1})
	})
}

func importsHiding(body []byte) bool {
	d := rules.Decoder{Rest: body[2*idSize:]}
	_, _ = d.Varint(), d.Varint()
	return slices.Equal(d.Rest, []byte{1})
}

// silencesFormer finds the silence of a user whom an earlier command has taken out of a group or a channel.
func silencesFormer(inChannel bool) func(log []engine.Command) bool {
	return func(log []engine.Command) bool {
		return slices.ContainsFunc(log, func(silence engine.Command) bool {
			if silence.Kind != rules.KindSilence || parley.ConversationID(silence.Body).IsChannel() != inChannel {
				return false
			}
			conversation, user := silence.Body[:idSize], silence.Body[2*idSize:3*idSize]
			return slices.ContainsFunc(log, func(c engine.Command) bool {
				removes := c.Kind == rules.KindRemove && bytes.HasPrefix(c.Body[2*idSize:], user)
				bans := c.Kind == rules.KindBan && bytes.HasPrefix(c.Body[idSize:], user)
				return (removes || bans) && bytes.HasPrefix(c.Body, conversation) && c.Time < silence.Time
			})
		})
	}
}

// mostRevocations returns the highest number of devices that one user has revoked.
func mostRevocations(log []engine.Command) (most int) {
	seen, counts := make(map[string]bool), make(map[parley.UserID]int)
	for _, c := range log {
		if c.Kind != rules.KindRevoke || seen[string(c.Body)] {
			continue
		}
		user := parley.UserID(c.Body)
		seen[string(c.Body)] = true
		counts[user]++
		most = max(most, counts[user])
	}
	return most
}

func staffBan(matches func(rules.Ban) bool) feature {
	return bodyOf(rules.KindBan, func(body []byte) bool {
		x, ok := rules.BanOf(body)
		return ok && !x.Actor.IsZero() && matches(x)
	})
}

func callWith(matches func(rules.Call) bool) feature {
	return annotateWith(func(a rules.Annotate) bool { return a.Type == parley.AnnotationCall && matches(rules.CallOf(a.Value)) })
}

// featureSamples returns the first command with each feature of a version.
func featureSamples(log []engine.Command, version uint32) (samples []engine.Command) {
	for _, name := range slices.Sorted(maps.Keys(features[version])) {
		if i := slices.IndexFunc(log, features[version][name]); i >= 0 {
			samples = append(samples, log[i])
		}
	}
	return samples
}

// checkUsesAll requires a log to have a command of each kind, each feature and history of a version, and a rewind.
func checkUsesAll(t *testing.T, fixture string, log []engine.Command, kinds []uint8, version uint32) {
	wanted := map[string]feature{"rewind": func(c engine.Command) bool { _, ok := engine.Rewinds(&c); return ok }}
	maps.Copy(wanted, features[version])
	for _, kind := range kinds {
		wanted[fmt.Sprint("command ", rules.CommandName(kind))] = func(c engine.Command) bool { return c.Kind == kind }
	}
	for name, uses := range wanted {
		if !slices.ContainsFunc(log, uses) {
			t.Errorf("%s has no %s; extend record-data.mjs", fixture, name)
		}
	}
	for name, isIn := range histories[version] {
		if !isIn(log) {
			t.Errorf("%s has no %s; extend record-data.mjs", fixture, name)
		}
	}
}
