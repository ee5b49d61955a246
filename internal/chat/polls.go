package chat

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Vote replaces the user's choices in a poll. Options are numbered from 0, and choosing none retracts the vote.
func (s *Service) Vote(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, options []int) error {
	var chosen uint16
	for _, option := range options {
		if option < 0 || option >= parley.PollOptionsMax {
			return errNoOption(option)
		}
		chosen |= 1 << option
	}
	var value []byte
	if chosen != 0 {
		value = binary.LittleEndian.AppendUint16(nil, chosen)
	}
	return s.Annotate(ctx, by, c, seq, parley.AnnotationVote, value)
}

// ClosePoll ends a poll permanently, as its author, an admin or the backend.
func (s *Service) ClosePoll(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) error {
	return s.Annotate(ctx, by, c, seq, parley.AnnotationPollClosed, []byte(annotationSet))
}

func errNoOption(option int) error {
	return fmt.Errorf("%w: the poll has no option %d; options are numbered from 0", parley.BadRequest, option)
}

func (f *found) isEncrypted() bool { return f.encryptedSince != 0 && f.Kind == parley.KindCiphertext }

// pollTerms returns the terms of a plaintext poll, and an error for any other message.
func (f *found) pollTerms() (rules.Terms, error) {
	switch {
	case f.Deleted:
		return rules.Terms{}, fmt.Errorf("%w: message %d was deleted", parley.TooLate, f.Seq)
	case f.isEncrypted():
		return rules.Terms{}, fmt.Errorf("%w: the votes of an encrypted poll are MLS private messages, which devices count", parley.Encrypted)
	case cardType(f.Card) != "poll":
		return rules.Terms{}, fmt.Errorf("%w: message %d is not a poll", parley.BadRequest, f.Seq)
	}
	poll, err := parsePoll(f.Card)
	return poll.terms(), err
}

func checkVote(f *found, value []byte) (rules.Terms, error) {
	terms, err := f.pollTerms()
	switch {
	case err != nil:
		return terms, err
	case f.encryptedSince != 0: // the choice must not reach the log
		return terms, fmt.Errorf("%w: poll %d was sent before encryption was turned on, and takes no more votes", parley.TooLate, f.Seq)
	case len(value) == 0:
		return terms, nil
	case len(value) != 2:
		return terms, fmt.Errorf("%w: the vote has %d bytes, must have 2, or none to retract it", parley.BadRequest, len(value))
	}
	chosen := binary.LittleEndian.Uint16(value)
	if highest := bits.Len16(chosen) - 1; highest >= int(terms.Options) {
		return terms, errNoOption(highest)
	}
	if chosen == 0 {
		return terms, fmt.Errorf("%w: the vote has 0 choices; send an empty value to retract it", parley.BadRequest)
	}
	if n := bits.OnesCount16(chosen); n > int(terms.Most) {
		return terms, fmt.Errorf("%w: the vote has %d choices, and the poll allows only %d", parley.BadRequest, n, terms.Most)
	}
	return terms, nil
}

func checkClosing(f *found, value []byte) (_ rules.Terms, err error) {
	if string(value) != annotationSet {
		err = fmt.Errorf("%w: the value that closes a poll is the byte 1, and a poll cannot be opened again", parley.BadRequest)
	} else if !f.isEncrypted() { // otherwise the server cannot tell whether it is a poll
		_, err = f.pollTerms()
	}
	return rules.Terms{}, err
}

// Voters returns up to PageMax of the users who chose an option, sorted by ID, from after a user on.
// An anonymous poll and a channel name no voter, not even to the backend.
func (s *Service) Voters(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, option int, after parley.UserID, limit int,
) (users []parley.UserID, more bool, err error) {
	f, err := s.targetFor(ctx, by, c, seq)
	if err != nil {
		return nil, false, err
	}
	switch terms, err := f.pollTerms(); {
	case err != nil:
		return nil, false, err
	case terms.Anonymous || c.IsChannel():
		return nil, false, fmt.Errorf("%w: poll %d hides the names of its voters", parley.NotAllowed, seq)
	case option < 0 || option >= int(terms.Options):
		return nil, false, errNoOption(option)
	case f.changes == nil:
		return nil, false, nil
	}
	users, _ = f.changes.Choosers(parley.AnnotationVote, option)
	users = slices.DeleteFunc(users, func(u parley.UserID) bool { return rules.CompareUsers(u, after) <= 0 })
	slices.SortFunc(users, rules.CompareUsers)
	if limit <= 0 || limit > PageMax {
		limit = PageMax
	}
	page := users[:min(len(users), limit)]
	return page, len(page) < len(users), DirectoryOf(s).Load(ctx, page...)
}
