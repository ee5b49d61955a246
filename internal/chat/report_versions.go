package chat

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// A reporter may have seen other text than a message has: an earlier version, or the live text of a streamed reply.
// A stored report lists a message once more for each earlier version, so whatever deletes copies also finds these.

// OnReportedReply has text called for what readers were shown of an open reply that is being reported.
func (s *Service) OnReportedReply(text func(OpenReply) string) { s.replyText.Store(&text) }

// liveText returns the text so far of an open streamed reply.
func (s *Service) liveText(tenant parley.TenantID, c parley.ConversationID, seq parley.Seq) []byte {
	var reply OpenReply
	var open bool
	s.engine.View(s.engine.Partition(tenant, c), func(v *engine.View) { reply, open = rules.FindOpenReply(v, tenant, c, seq) })
	if text := s.replyText.Load(); open && text != nil {
		return []byte((*text)(reply))
	}
	return nil
}

// earlierVersions returns as many earlier versions of the reported messages as the report has space for.
// The message with the most versions loses one first, and keeps its original and its newest ones.
func (s *Service) earlierVersions(ctx context.Context, by parley.Identity, reported []parley.Message) ([]parley.Message, error) {
	versions, total := make([][]parley.Message, len(reported)), len(reported)
	for i := range reported {
		m := &reported[i]
		encrypted := m.Kind == parley.KindCiphertext || m.Forwarded
		if m.EditedAt.IsZero() || encrypted || indexOfVersion(reported, m) < i {
			continue
		}
		_, edits, err := s.Edits(ctx, by, m.Conversation, m.Seq)
		if err != nil && !errors.Is(err, parley.TooLate) { // a deletion must not stop the report
			return nil, err
		}
		for _, e := range edits {
			v := parley.Message{Conversation: m.Conversation, Seq: m.Seq, From: m.From, Kind: m.Kind, Body: e.Body}
			if !bytes.Equal(v.Body, m.Body) && indexOfVersion(versions[i], &v) < 0 {
				versions[i] = append(versions[i], v)
				total++
			}
		}
	}
	for ; total > rules.ReportedMax; total-- {
		most := 0
		for i := range versions {
			if len(versions[i]) > len(versions[most]) {
				most = i
			}
		}
		drop := min(1, len(versions[most])-1)
		versions[most] = slices.Delete(versions[most], drop, drop+1)
	}
	return slices.Concat(versions...), nil
}

func indexOfVersion(list []parley.Message, m *parley.Message) int {
	return slices.IndexFunc(list, func(o parley.Message) bool { return o.Seq == m.Seq && bytes.Equal(o.Body, m.Body) })
}

// namedMessages returns the messages that the reporter named, without the entries for earlier versions.
func namedMessages(r *rules.Report) []parley.Seq {
	for i, ref := range r.Refs {
		if ref != r.Refs[slices.Index(r.Messages, r.Messages[i])] {
			return r.Messages[:i:i]
		}
	}
	return r.Messages
}
