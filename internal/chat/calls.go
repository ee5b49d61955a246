package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func checkCallCard(card string, members map[string]any, kind parley.Kind) error {
	if _, has := members["key"]; has {
		return fmt.Errorf("%w: only the card of an encrypted message can have a call's key", parley.BadCard)
	}
	if kind != parley.KindText {
		return fmt.Errorf("%w: a call must be a text message", parley.BadCard)
	}
	var call struct {
		Video bool `json:"video"`
	}
	return decodeCard(card, &call)
}

// CallMessage returns a message that is a call or can become one, as a user or the backend sees it.
// The error for a deleted or expired one matches parley.TooLate.
func (s *Service) CallMessage(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (parley.Message, error) {
	f, err := s.callTarget(ctx, by, c, seq)
	return f.Message, err
}

func (s *Service) callTarget(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (found, error) {
	f, err := s.targetFor(ctx, by, c, seq)
	switch {
	case err != nil:
	case f.Deleted:
		err = fmt.Errorf("%w: message %d was deleted", parley.TooLate, seq)
	case !f.isEncrypted() && cardType(f.Card) != "call":
		err = fmt.Errorf("%w: message %d is not a call", parley.BadRequest, seq)
	}
	return f, err
}

// AnnotateCall stores a parley.AnnotationCall or a parley.AnnotationCallAnswer. It is for the code that
// runs calls on a media server: never pass it a client's value.
func (s *Service) AnnotateCall(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, typ parley.AnnotationType, value []byte,
) error {
	f, err := s.callTarget(ctx, by, c, seq)
	if err != nil {
		return err
	}
	command := rules.Annotate{Target: f.target(by.User), Type: typ, Value: value}
	if typ != parley.AnnotationCall {
		command.Terms = rules.CallAnswerTerms
	}
	return s.appendTo(ctx, by, c, rules.KindAnnotate, command.AppendTo(nil))
}

// EndCall ends a conversation's open call, if it has one. The leader then closes its room on the media server.
func (s *Service) EndCall(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) error {
	backend, seq := parley.Identity{Tenant: tenant}, parley.Seq(0)
	err := s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) { seq = row.OpenCall() })
	if err != nil || seq == 0 {
		return err
	}
	m, err := s.CallMessage(ctx, backend, c, seq)
	if err == nil {
		ended := rules.CallStateOf(&m.Amended).Finished(s.now().UnixMicro())
		err = s.AnnotateCall(ctx, backend, c, seq, parley.AnnotationCall, ended.AppendTo(nil))
	}
	if errors.Is(err, parley.TooLate) { // it has ended meanwhile
		return nil
	}
	return err
}
