package chat

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// MessageList is a page of some messages of one conversation, in their current form.
type MessageList struct {
	Version  parley.Version // of the conversation, when the page was read
	Messages []parley.Message
	Cursor   uint64 // of the next page; 0 after the last
}

// pickedBytesMax keeps a reply within a session's outbox. The last message may exceed it.
const pickedBytesMax = 96 << 10

// picker reads single messages by the rules of History. It serves one request.
type picker struct {
	service *Service
	by      parley.Identity
	c       parley.ConversationID
	sees    sight

	block  *overlay // of the message that was read last
	picked []parley.Message
	bytes  int
}

func (s *Service) newPicker(ctx context.Context, by parley.Identity, c parley.ConversationID) (*picker, error) {
	sees, err := s.sightFor(ctx, by, c)
	return &picker{service: s, by: by, c: c, sees: sees}, err
}

// overlayAt returns the overlay of a message and of those that are amended together with it.
func (p *picker) overlayAt(ctx context.Context, seq parley.Seq) (_ *overlay, err error) {
	if p.block == nil || p.block.first != seq/rules.AmendedTogether {
		p.block, err = p.service.overlay(ctx, p.by, p.c, &p.sees, parley.SeqRange{From: seq, To: seq})
	}
	return p.block, err
}

// pick adds a message to the page if the reader can see it and wanted accepts it.
func (p *picker) pick(ctx context.Context, seq parley.Seq, wanted func(*parley.Message) bool) error {
	o, err := p.overlayAt(ctx, seq)
	if err != nil {
		return err
	}
	page := Page{Range: parley.SeqRange{From: seq, To: min(seq, p.sees.last)}}
	if err := o.fill(ctx, p.sees.belongs, &page, false); err != nil || len(page.Items) == 0 {
		return err
	}
	if item := &page.Items[0]; item.Withheld == 0 && wanted(&item.Message) {
		p.picked = append(p.picked, item.Message)
		p.bytes += item.Bytes()
	}
	return nil
}

func notDeleted(m *parley.Message) bool { return !m.Deleted }

func (p *picker) full() bool { return p.bytes >= pickedBytesMax }

// list ends the page.
func (p *picker) list(ctx context.Context, cursor uint64) (MessageList, error) {
	return MessageList{Version: p.sees.version, Messages: p.picked, Cursor: cursor}, loadNamed(ctx, p.service, p.picked, Named)
}
