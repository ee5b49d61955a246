package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// explanations names the cause of a refusal by apply, which returns only a code. It covers
// the causes that the Service cannot rule out before it appends the command.
var explanations = map[refused]string{
	{rules.KindAdd, parley.BadRequest}:    "users is empty",
	{rules.KindRole, parley.BadRequest}:   "role must be member, admin or owner",
	{rules.KindPrefer, parley.BadRequest}: "only a direct conversation can be blocked",
	{rules.KindInvite, parley.BadRequest}: "expires is in the past",
	{rules.KindHide, parley.BadRequest}:   "a range must start at 1 or later, and must not end before it starts",
	{rules.KindHide, parley.NotAllowed}:   "mark the conversation as read up to these messages first; a thread's mark is not enough",
	{rules.KindRevoke, parley.BadRequest}: "device is not one of the user's devices",
	{rules.KindEdit, parley.TooLarge}:     "the edits and reactions of this message and its neighbours have reached their size limit",
	{rules.KindReact, parley.TooLarge}:    "the message has reached its limit of reactions",
	{rules.KindHide, parley.TooLarge}:     fmt.Sprintf("the limit of %d separate deleted ranges is reached", rules.HiddenMax),
	{rules.KindBlock, parley.TooLarge}:    fmt.Sprintf("the limit of %d blocked users is reached", rules.BlockedMax),
	{rules.KindTimer, parley.TooLarge}:    fmt.Sprintf("the timer was changed %d times while messages were waiting to expire", rules.TermsMax),
	{rules.KindBan, parley.TooLarge}:      fmt.Sprintf("the limit is %d bans, and %d with an end", rules.BansMax, rules.TimedBansMax),
	{rules.KindBan, parley.NotAllowed}:    "direct conversations have no bans, and a channel's only owner must be replaced first",
	{rules.KindRole, parley.NotAllowed}:   "only an owner can set roles, and stepping down needs another owner who is not suspended",
	{rules.KindRemove, parley.NotAllowed}: "nobody can leave a direct conversation or remove an equal or higher role, " +
		"the conversation's permissions may forbid leaving, and a channel's only owner must be replaced first",
	{rules.KindAdd, parley.NotAllowed}:    "the role does not allow adding members, or one of the users is banned or has rejoined too often",
	{rules.KindFollow, parley.NotAllowed}: "the role does not allow adding followers, or one of the users is banned",
	{rules.KindGovern, parley.NotAllowed}: "only a group's admins can set its policy, unless it is locked, " +
		"and turning on open_history needs one who can read all earlier messages",
	{rules.KindJoin, parley.NotAllowed}: "the user is banned from the conversation, or has rejoined too often",

	{rules.KindEncrypt, parley.NotAllowed}: "a channel cannot be encrypted, a group only by an admin, a locked one only by the backend, " +
		"and a direct conversation not while the user blocks the peer",
	{rules.KindHandshake, parley.StaleEpoch}:    "the group has changed; get it again and build a new commit",
	{rules.KindEncryptedEdit, parley.TooLarge}:  "the edits and reactions of this message and its neighbours have reached their size limit",
	{rules.KindEncryptedReact, parley.TooLarge}: "the message has reached its limit of reactions",

	{rules.KindPublishKeys, parley.BadRequest}: "last_resort is required with a new signature key, and after the previous one has expired",
	{rules.KindPublishKeys, parley.NotAllowed}: fmt.Sprintf("the device was withdrawn, "+
		"or is not among the user's %d listed devices; reconnect first", rules.DevicesMax),
	{rules.KindPublishKeys, parley.AlreadyExists}: "a one-time key package was published before, " +
		"or another device of the user has the signature key",
	{rules.KindPublishKeys, parley.TooLarge}:     fmt.Sprintf("a device can have at most %d one-time key packages", rules.OneTimeMax),
	{rules.KindSetDeviceList, parley.StaleEpoch}: "the device list has another version; get it again",

	{rules.KindBan, parley.BadRequest}:     "until is in the past",
	{rules.KindSilence, parley.BadRequest}: "until is in the past",
	{rules.KindSilence, parley.NotAllowed}: "only an admin can silence, and only a member of a lower role whom the backend has not silenced",
	{rules.KindSilence, parley.TooLarge}:   fmt.Sprintf("the limit of %d silences is reached; set joined_before in rooms", rules.SilencesMax),
	{rules.KindControl, parley.BadRequest}: "only a channel can be public, and it can lower only the roles for send, attach, edit and delete",
	{rules.KindFreeze, parley.NotAllowed}:  "only an admin can freeze a conversation",
	{rules.KindControl, parley.NotAllowed}: "slow mode and a room's limits need an admin, and permissions need an owner; " +
		"only the backend can lock them, or change them while they are locked",

	{rules.KindEncryptedAnnotate, parley.TooLarge}:   "the annotations of this message and its neighbours have reached their size limit",
	{rules.KindEncryptedAnnotate, parley.BadRequest}: "this type of annotation cannot be encrypted",
	{rules.KindAnnotate, parley.TooLate}:             "the message was deleted or has expired, or the poll is closed",
	{rules.KindEncryptedAnnotate, parley.TooLate}:    "the message is gone or precedes encryption, or the poll is closed",
	{rules.KindFollowThread, parley.BadRequest}:      "the root is missing, a system message or a reply",

	{rules.KindEdit, parley.NotAllowed}:  "only the author can edit a finished message, and needs the permission edit" + pausedNewcomers,
	{rules.KindReact, parley.NotAllowed}: "reacting needs the permission react" + pausedNewcomers,
}

const pausedNewcomers = ", which a channel's newcomers lack while staff have paused them (joined_before)"

// annotationExplanations has the causes that depend on the type of an annotation.
var annotationExplanations = map[parley.AnnotationType]map[parley.Code]string{
	parley.AnnotationPin: {
		parley.NotAllowed: "pinning and unpinning need the permission pin, which by default those have who may rename the conversation",
		parley.TooLarge: fmt.Sprintf("the conversation has %d pinned messages, including any from before the user joined; ", parley.PinsMax) +
			"unpin one first. An admin's pin replaces one that they cannot see",
	},
	parley.AnnotationVote: {
		parley.NotAllowed: "voting needs the permission react" + pausedNewcomers,
		parley.TooLarge:   "the annotations of this message and its neighbours have reached their size limit",
	},
	parley.AnnotationPollClosed: {parley.NotAllowed: "only a poll's author or an admin can close it"},
}

type refused struct {
	kind uint8
	code parley.Code
}

type explainKey struct{}

// WithExplanations makes refusals by apply name their cause. They then wrap their
// parley.Code; otherwise they are the bare code, which callers may compare with ==.
func WithExplanations(ctx context.Context) context.Context {
	return context.WithValue(ctx, explainKey{}, true)
}

// explain returns the error for the result of a command, or nil.
func explain(ctx context.Context, kind uint8, code parley.Code) error {
	if text, ok := explanations[refused{kind, code}]; ok && ctx.Value(explainKey{}) != nil {
		return fmt.Errorf("%w: %s", code, text)
	}
	if code == parley.OK {
		return nil
	}
	return code
}

// explainAnnotation adds the cause to the error of an annotate command.
func explainAnnotation(ctx context.Context, typ parley.AnnotationType, err error) error {
	code, _ := errors.AsType[parley.Code](err)
	if text, ok := annotationExplanations[typ][code]; ok && ctx.Value(explainKey{}) != nil {
		return fmt.Errorf("%w: %s", err, text)
	}
	return err
}
