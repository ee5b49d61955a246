package chat

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// annotationChecks has the types of annotation that a request can set. Each function checks a
// plaintext value against the message, and returns what apply must know about that.
var annotationChecks = map[parley.AnnotationType]func(f *found, value []byte) (rules.Terms, error){
	parley.AnnotationPin:        checkPin,
	parley.AnnotationVote:       checkVote,
	parley.AnnotationPollClosed: checkClosing,
}

// annotationSet is the value of a shared annotation that is either set or absent.
const annotationSet = "\x01"

// Annotate sets a message's shared annotation of a type, or the user's own. An empty value removes
// it. The backend, whose user ID is zero, can set shared ones.
func (s *Service) Annotate(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, typ parley.AnnotationType, value []byte,
) error {
	f, err := s.annotationTarget(ctx, by, c, seq, typ)
	if err != nil {
		return err
	}
	terms, err := annotationChecks[typ](&f, value)
	if err != nil {
		return err
	}
	command := rules.Annotate{Target: f.target(by.User), Type: typ, Terms: terms, Value: value}
	err = s.appendTo(ctx, by, c, rules.KindAnnotate, command.AppendTo(nil))
	if typ == parley.AnnotationPin && errors.Is(err, parley.TooLarge) && !by.User.IsZero() {
		err = s.retryPin(ctx, by, &command)
	}
	return explainAnnotation(ctx, typ, err)
}

// Annotate is Service.Annotate for a value that is an MLS private message, which becomes an entry of the group log.
func (g Groups) Annotate(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, typ parley.AnnotationType, data []byte,
) error {
	if len(data) > rules.ReactionDataMax {
		return fmt.Errorf("%w: the encrypted annotation is %d bytes, the limit is %d", parley.TooLarge, len(data), rules.ReactionDataMax)
	}
	f, err := g.Service.annotationTarget(ctx, by, c, seq, typ)
	switch {
	case err != nil:
		return err
	case f.encryptedSince == 0:
		return errNotEncrypted
	case !isCiphertext(data):
		return errCiphertext
	}
	command := rules.Annotate{Target: f.target(by.User), Type: typ, Value: data}
	return g.Service.appendTo(ctx, by, c, rules.KindEncryptedAnnotate, command.AppendTo(nil))
}

// annotationTarget also finds a message that the user has hidden, so that they can still unpin it.
func (s *Service) annotationTarget(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, typ parley.AnnotationType,
) (found, error) {
	if annotationChecks[typ] == nil {
		return found{}, fmt.Errorf("%w: a request cannot set an annotation of type %d", parley.BadRequest, typ)
	}
	f, err := s.targetFor(ctx, by, c, seq)
	if err == nil && f.blocker { // as apply would; but the peer may have turned encryption on
		err = parley.NotAllowed
	}
	return f, err
}

// annotationBytes estimates the encoded size of a message's annotations.
func annotationBytes(list []parley.Annotation) (n int) {
	const entry = 40 // mostly a user's name
	for i := range list {
		n += entry + len(list[i].Encrypted)*(entry+len(parley.EncryptedAnnotation{}.Digest))
		for _, tally := range list[i].Tallies {
			n += len(tally.Users) * entry
		}
	}
	return n
}

// namedInAmended appends the users that a message's reactions, annotations and thread summary name.
func namedInAmended(users []parley.UserID, a *parley.Amended) []parley.UserID {
	for i := range a.Annotations {
		x := &a.Annotations[i]
		if !x.By.IsZero() {
			users = append(users, x.By)
		}
		for _, tally := range x.Tallies {
			users = append(users, tally.Users...)
		}
		for _, value := range x.Encrypted {
			users = append(users, value.User)
		}
	}
	if a.Summary != nil {
		users = append(users, a.Summary.Authors...)
	}
	return namedInReactions(users, a.Reactions)
}
