package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley"
)

func (o *operator) replyCommands() []*cobra.Command {
	return []*cobra.Command{o.streamCommand(), o.editCommand(), o.typingCommand()}
}

func (o *operator) editCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "edit CONVERSATION SEQ TEXT",
		Short:   "Replace the text of any message",
		Args:    exactly(3, "a conversation ID, a sequence number and the new text"),
		Example: `  parley admin edit "$CONVERSATION" 17 "Your order ships on Friday"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if seq, err := strconv.ParseUint(args[1], 10, 64); err != nil || seq == 0 {
				return usagef("invalid sequence number %q: expected a whole number from 1", args[1])
			}
			return o.call(cmd.Context(), http.MethodPatch, adminPath("/conversations/%s/messages/%s", args[:2]...),
				map[string]any{"text": args[2]}, "")
		},
	}
}

func (o *operator) typingCommand() *cobra.Command {
	stop := false
	cmd := &cobra.Command{
		Use:     "typing CONVERSATION USER",
		Short:   "Show for a few seconds that a member is typing",
		Args:    exactly(2, "a conversation ID and a user name"),
		Example: `  parley admin typing "$CONVERSATION" assistant`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.call(cmd.Context(), http.MethodPost, adminPath("/conversations/%s/typing", args[0]),
				map[string]any{"from": args[1], "stopped": stop}, "")
		},
	}
	cmd.Flags().BoolVar(&stop, "stop", false, "hide the typing indicator instead")
	return cmd
}

func (o *operator) streamCommand() *cobra.Command {
	replyTo, markdown := uint64(0), false
	cmd := &cobra.Command{
		Use: "stream CONVERSATION USER", Short: "Send standard input as a streamed reply", Args: exactly(2, "a conversation ID and a user name"),
		Long: `Send standard input as one message from a member, which readers see grow. The message is
stored when the input ends, or when a reader stops it. Prints its sequence number as JSON.`,
		Example: `  ./answer.sh | parley admin stream "$CONVERSATION" assistant`,
		RunE: func(cmd *cobra.Command, args []string) error {
			var result struct {
				Seq     uint64 `json:"seq"`
				ID      string `json:"message_id"`
				Stopped bool   `json:"stopped"`
			}
			path := adminPath("/conversations/%s/replies", args[0])
			body := map[string]any{"from": args[1], "reply_to": replyTo, "markdown": markdown}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			grace, cancel := context.WithCancel(context.WithoutCancel(ctx))
			defer cancel()
			defer context.AfterFunc(ctx, func() { time.AfterFunc(replyGrace, cancel) })()
			err := o.fetch(grace, http.MethodPost, path, body, rand.Text(), &result)
			if err != nil {
				return err
			}
			w := replyWriter{o: o, path: fmt.Sprintf("%s/%d", path, result.Seq)}
			result.Stopped, err = w.copy(ctx, cmd.InOrStdin())
			if err != nil {
				w.fail(grace)
				return err
			}
			return json.NewEncoder(o.out).Encode(result)
		},
	}
	cmd.Flags().BoolVar(&markdown, "markdown", false, "mark the reply as Markdown")
	cmd.Flags().Uint64Var(&replyTo, "reply-to", 0, "sequence `number` of the message that this one replies to")
	return cmd
}

// The pace of a streamed reply.
const (
	replyPause     = 50 * time.Millisecond // after each append, so that small parts are combined
	replyKeepAlive = 2 * time.Second       // without input; also how soon a stop is noticed then
	replyGrace     = 5 * time.Second       // to end the reply after a failure or a signal
	replyTries     = 30                    // of the final request, a second apart
	replyBytesMax  = 512 << 10             // more than any server accepts
)

// replyWriter writes one streamed reply.
type replyWriter struct {
	o    *operator
	path string
	text []byte
	sent int // bytes that the server has
}

// inputPart is the result of one read.
type inputPart struct {
	text []byte
	err  error
}

// readParts reads until an error, or until ctx ends after a read. A blocked read of standard input cannot be canceled.
func readParts(ctx context.Context, in io.Reader) <-chan inputPart {
	parts := make(chan inputPart)
	go func() {
		for err := error(nil); err == nil; {
			b, n := make([]byte, 8<<10), 0
			n, err = in.Read(b)
			select {
			case parts <- inputPart{b[:n], err}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return parts
}

// copy appends the input and finishes the reply.
func (w *replyWriter) copy(ctx context.Context, in io.Reader) (stopped bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for parts := readParts(ctx, in); !stopped; time.Sleep(replyPause) {
		select {
		case <-ctx.Done():
			return false, context.Cause(ctx)
		case <-time.After(replyKeepAlive):
		case p := <-parts:
			w.text = append(w.text, p.text...)
			switch {
			case len(w.text) > replyBytesMax:
				return false, fmt.Errorf("the input has more than %d bytes", replyBytesMax)
			case errors.Is(p.err, io.EOF):
				return false, w.finish(ctx, w.text)
			case p.err != nil:
				return false, fmt.Errorf("read standard input: %w", p.err)
			}
		}
		stopped, err = w.append(ctx)
		if err != nil {
			return false, err
		}
	}
	return true, w.finish(ctx, wholeRunes(w.text))
}

// wholeRunes removes a character that a read has cut.
func wholeRunes(b []byte) []byte {
	for i := len(b) - 1; i >= max(len(b)-utf8.UTFMax, 0); i-- {
		if utf8.RuneStart(b[i]) && !utf8.FullRune(b[i:]) {
			return b[:i]
		}
	}
	return b
}

var errInputEncoding = errors.New("the input is not valid UTF-8")

// append sends what the server lacks. A temporary failure is left to the next call.
func (w *replyWriter) append(ctx context.Context) (stop bool, err error) {
	part := wholeRunes(w.text)[w.sent:]
	if !utf8.Valid(part) {
		return false, errInputEncoding
	}
	var reply struct{ Stop bool }
	err = w.o.fetch(ctx, http.MethodPost, w.path+"/append", map[string]any{"offset": w.sent, "text": string(part)}, "", &reply)
	switch code := problemCode(err); {
	case err == nil:
		w.sent += len(part)
	case code == parley.WrongOffset && w.sent > 0:
		w.sent = 0
		return w.append(ctx)
	case !code.Retry():
		return false, err
	}
	return reply.Stop, nil
}

func (w *replyWriter) finish(ctx context.Context, text []byte) error {
	if !utf8.Valid(text) {
		return errInputEncoding
	}
	for try := 1; ; try++ {
		err := w.o.call(ctx, http.MethodPost, w.path+"/finish", map[string]any{"text": string(text)}, "")
		if err == nil || try == replyTries || ctx.Err() != nil || !problemCode(err).Retry() {
			return err
		}
		time.Sleep(time.Second)
	}
}

// fail ends the reply as failed, with the valid start of the input, or else with what the server has accepted.
// If the server cannot be reached, its timeout ends the reply.
func (w *replyWriter) fail(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, replyGrace)
	defer cancel()
	valid := w.sent
	for valid < len(w.text) {
		r, size := utf8.DecodeRune(w.text[valid:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		valid += size
	}
	for _, size := range []int{valid, w.sent} {
		if w.o.call(ctx, http.MethodPost, w.path+"/finish", map[string]any{"text": string(w.text[:size]), "failed": true}, "") == nil {
			return
		}
	}
}

// problemCode returns parley.Unavailable for an error that is not the server's refusal.
func problemCode(err error) parley.Code {
	if p, ok := errors.AsType[*apiProblem](err); ok {
		return p.Code
	}
	return parley.Unavailable
}
