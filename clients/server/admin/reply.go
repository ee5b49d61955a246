package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"unicode/utf8"
)

// StreamReply sends a reply that readers see grow, until text ends or a reader stops it. If reading the text fails, it
// ends the reply as failed, with the text so far, and returns that error.
func (c *Client) StreamReply(ctx context.Context, conversation string, text io.Reader, message StartReplyRequest) (Sent, error) {
	sent, err := c.StartReply(ctx, conversation, message)
	if err != nil {
		return sent, err
	}
	whole, err := c.appendAll(ctx, conversation, sent.Seq, text)
	return sent, cmp.Or(err, c.FinishReply(ctx, conversation, sent.Seq, FinishReplyRequest{Text: whole, Failed: err != nil}))
}

// appendAll returns the text that it has read, also with an error.
func (c *Client) appendAll(ctx context.Context, conversation string, seq int64, text io.Reader) (string, error) {
	var (
		whole  strings.Builder
		state  Appended
		err    error
		paused bool // the server cannot take parts
	)
	parts := bufio.NewScanner(text)
	parts.Split(wholeRunes)
	for !state.Stop && ctx.Err() == nil && parts.Scan() {
		whole.Write(parts.Bytes())
		if paused {
			continue
		}
		state, err = c.AppendReply(ctx, conversation, seq, AppendReplyRequest{Offset: state.Size, Text: parts.Text()})
		if e, ok := errors.AsType[*Error](err); ok && e.Code == "wrong_offset" {
			state, err = c.AppendReply(ctx, conversation, seq, AppendReplyRequest{Text: whole.String()})
		}
		if e, ok := errors.AsType[*Error](err); ok && e.Temporary() {
			paused = true
		} else if err != nil {
			return strings.TrimSuffix(whole.String(), parts.Text()), err // without the refused part
		}
	}
	return whole.String(), parts.Err()
}

// wholeRunes is a bufio.SplitFunc that takes all that has arrived, except for the start of a character.
func wholeRunes(data []byte, atEOF bool) (n int, token []byte, err error) {
	for n < len(data) && (atEOF || utf8.FullRune(data[n:])) {
		_, size := utf8.DecodeRune(data[n:])
		n += size
		token = data[:n]
	}
	return n, token, nil
}
