package importer

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/parleychat/parley"
)

// Limits of one batch, within the server's limits for a request.
const (
	batchMax        = 1000
	batchBytesMax   = 512 << 10
	batchValuesMax  = 19_000
	batchRepliesMax = 100 // in threads; each is a write of its own
)

// BatchSize keeps an import request within the server's limits. The zero value is an empty request.
type BatchSize struct{ messages, bytes, values, replies int }

// Add counts the JSON of a message, and reports whether it fits.
func (b *BatchSize) Add(message []byte, inThread bool) (fits bool) {
	// This overestimates the number of JSON values. The references to other messages and the separator add four.
	values := 4 + bytes.Count(message, []byte(",")) + bytes.Count(message, []byte("{")) + bytes.Count(message, []byte("["))
	fits = b.messages < batchMax && b.bytes+len(message) <= batchBytesMax && b.values+values <= batchValuesMax && b.replies < batchRepliesMax
	b.messages, b.bytes, b.values = b.messages+1, b.bytes+len(message), b.values+values
	if inThread {
		b.replies++
	}
	return fits
}

// sender is the last phase of an import.
type sender struct {
	*Options
	Result
	index *index
	count uint64 // messages in the input
	after uint64 // this run knows every imported message up to this sequence
	base  uint64 // a reply_to of base+n names the message at position n

	shifted bool // a rerun would detect another base

	batch   []json.RawMessage
	pending []pending // one for each of batch
	size    BatchSize
}

type pending struct {
	position uint64
	line     int
	from     string
}

func (s *sender) done() uint64 { return s.Stored + s.Existing + s.Rejected }

func (s *sender) run(ctx context.Context, spool io.Reader) error {
	entries := gob.NewDecoder(bufio.NewReaderSize(spool, 64<<10))
	for position := uint64(1); position <= s.count; position++ {
		var e entry
		if err := cmp.Or(context.Cause(ctx), entries.Decode(&e)); err != nil {
			return err
		}
		if !s.skip(position, e.Line) {
			if err := s.add(ctx, position, &e); err != nil {
				return err
			}
		}
		s.Progress("importing", s.done(), s.count)
	}
	return s.flush(ctx)
}

// skip reports whether the conversation already has the message at a position.
func (s *sender) skip(position uint64, line int) bool {
	if s.Existing == s.index.matched {
		return false
	}
	seq := s.index.seqOf(position)
	if seq == 0 {
		return false
	}
	s.Existing++
	switch s.index.howMatched(position) {
	case matchDeleted:
		s.Report(fmt.Sprintf("line %d: warning: skipped, because it was imported as message %d and then deleted", line, seq))
	case matchChanged:
		s.Report(fmt.Sprintf("line %d: warning: skipped, because it was imported as message %d with different content", line, seq))
	}
	return true
}

// add appends a message to the batch, after sending the batch if necessary.
func (s *sender) add(ctx context.Context, position uint64, e *entry) error {
	replyTo, target := e.Seq, e.Target
	if e.Seq > s.base {
		target = e.Seq - s.base
		if s.shifted {
			s.shifted = false
			s.Report(fmt.Sprintf("warning: other messages arrived as the import started; if you run it again, pass --base %d", s.base))
		}
	}
	if target >= position {
		s.reject(e.Line, fmt.Sprintf(`"reply_to" is %d, which is not an earlier message: the file starts at sequence %d, and this is %d`,
			e.Seq, s.base+1, s.base+position))
		return nil
	}
	// A message's sequence is known only once it is stored, because others may write meanwhile.
	if !s.size.Add(e.JSON, e.Root != 0) || (len(s.pending) > 0 && max(target, e.Root) >= s.pending[0].position) {
		if err := s.flush(ctx); err != nil {
			return err
		}
		s.size = BatchSize{}
		s.size.Add(e.JSON, e.Root != 0)
	}
	if e.Missing != "" {
		s.Report(fmt.Sprintf(`line %d: warning: importing it without "reply_to", because no earlier message has the "id" %.60q`,
			e.Line, e.Missing))
	}
	if target != 0 {
		replyTo = s.index.seqOf(target)
		if replyTo == 0 {
			s.reject(e.Line, "it replies to a line that was rejected")
			return s.index.err
		}
	}
	if e.Root != 0 {
		root := s.index.seqOf(e.Root)
		if root == 0 {
			s.reject(e.Line, "the root of its thread was rejected")
			return s.index.err
		}
		e.JSON = fmt.Appendf(nil, `{"thread":%d,"thread_only":%t,%s`, root, e.ThreadOnly, e.JSON[1:])
	}
	if replyTo != 0 {
		e.JSON = fmt.Appendf(nil, `{"reply_to":%d,%s`, replyTo, e.JSON[1:])
	}
	s.batch, s.pending = append(s.batch, e.JSON), append(s.pending, pending{position, e.Line, e.From})
	return nil
}

func (s *sender) reject(line int, why string) {
	s.Rejected++
	s.Report(fmt.Sprintf("line %d: rejected: %s", line, why))
}

// flush sends the batch and records the outcomes.
func (s *sender) flush(ctx context.Context) error {
	if s.index.err != nil || len(s.batch) == 0 { // with a failed index, the batch may repeat stored messages
		return s.index.err
	}
	var response struct {
		Messages []struct {
			Seq     uint64
			Problem *problem
			Warning string
		}
	}
	request := map[string]any{"messages": s.batch, "after": s.after, "partial": true, "quiet": !s.Notify}
	if err := s.call(ctx, http.MethodPost, "/messages?skip_unknown_mentions=true", request, &response); err != nil {
		return err
	}
	if len(response.Messages) != len(s.batch) {
		return fmt.Errorf("the server returned %d outcomes for %d messages", len(response.Messages), len(s.batch))
	}
	var fatal error // the rest of the input would fail too
	for i, m := range response.Messages {
		switch p := s.pending[i]; {
		case m.Problem == nil:
			if s.Stored == 0 && s.index.first == 0 && s.Base == nil {
				s.shifted = m.Seq != s.base+1
			}
			if m.Warning != "" {
				s.Report(fmt.Sprintf("line %d: warning: %s", p.line, m.Warning))
			}
			s.Stored++
			s.after = max(s.after, m.Seq)
			s.index.setSeq(p.position, m.Seq)
		case m.Problem.Code.Retry(), m.Problem.Code == parley.Encrypted:
			fatal = cmp.Or(fatal, fmt.Errorf("line %d: %s", p.line, m.Problem.explain(p.from)))
		default:
			s.reject(p.line, m.Problem.explain(p.from))
		}
	}
	s.batch, s.pending = s.batch[:0], s.pending[:0]
	return errors.Join(fatal, s.index.err)
}

// problem is the server's reason for not storing a message.
type problem struct {
	Code         parley.Code
	Name, Detail string
}

func (p *problem) explain(from string) string {
	if p.Code == parley.NotMember && p.Detail == "" {
		return fmt.Sprintf("%s: %q is not a current or former member of the conversation", p.Name, from)
	}
	return cmp.Or(p.Detail, fmt.Sprintf("%s (from %q)", p.Name, from))
}
