package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"golang.org/x/text/encoding"

	"github.com/parleychat/parley"
)

// Options configure an import. Call, Report and Progress must be set.
type Options struct {
	// Call makes a request to a path below /v1/admin/conversations/{id}, and decodes the JSON
	// response. If the server rejects the request, the error wraps the parley.Code.
	Call func(ctx context.Context, method, path string, body, response any) error
	// Report receives warnings and rejected lines.
	Report func(text string)
	// Progress receives the number of messages that a phase has handled. total is 0 if unknown.
	Progress func(phase string, done, total uint64)

	Encoding encoding.Encoding // of input without a byte order mark; nil means UTF-8
	Dates    Dates
	Notify   bool    // push the messages and leave them unread
	Base     *uint64 // sequence that precedes the first message, for reply_to; nil detects it
}

// Result counts the messages of the input.
type Result struct {
	Stored   uint64 // by this run
	Existing uint64 // already in the conversation
	Rejected uint64
}

// Record is an imported message as the server lists it.
type Record struct {
	Seq     uint64
	From    string
	At      time.Time
	Digest  []byte
	Deleted bool
}

// Run imports the messages of in. Lines that the server rejects are reported and counted, and
// are not an error. After an error, running it again continues where it stopped.
func Run(ctx context.Context, in io.Reader, o Options) (result Result, err error) {
	dir, err := os.MkdirTemp("", "parley-import-")
	if err != nil {
		return result, fmt.Errorf("%w; set TMPDIR to a writable directory", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	spool, err := os.CreateTemp(dir, "messages-")
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, spool.Close()) }()
	_ = os.Remove(spool.Name()) // where the system allows it, a killed process then leaves no text behind
	x, err := openIndex(dir)
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, x.close()) }()

	p := parser{Options: &o, index: x, warned: make(map[string]bool)}
	input := cancelable(ctx, in)
	defer func() { _ = input.Close() }() // always nil
	if err := p.run(input, spool); err != nil {
		return result, fmt.Errorf("nothing was imported:\n%w", err)
	}
	last, err := o.listRecords(ctx, x)
	if err == nil {
		err = x.match(p.count)
	}
	if err != nil {
		return result, fmt.Errorf("nothing was imported: check for messages that are already stored: %w", err)
	}
	s := sender{Options: &o, index: x, count: p.count, after: last, base: last}
	if o.Base != nil {
		s.base = *o.Base
	} else if x.first != 0 {
		s.base = x.first - 1
	}
	if err := s.run(ctx, io.NewSectionReader(spool, 0, 1<<62)); err != nil {
		return s.Result, fmt.Errorf("the import stopped after %d of %d messages; run it again to continue: %w", s.done(), p.count, err)
	}
	return s.Result, nil
}

// cancelable returns a reader that fails once ctx ends, even if a read of in is blocked.
func cancelable(ctx context.Context, in io.Reader) *io.PipeReader {
	r, w := io.Pipe()
	go func() {
		stop := context.AfterFunc(ctx, func() { w.CloseWithError(context.Cause(ctx)) })
		defer stop()
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}

// listRecords adds the conversation's imported messages to the index, and returns the
// conversation's last sequence.
func (o *Options) listRecords(ctx context.Context, x *index) (uint64, error) {
	for after := uint64(0); ; {
		var page struct {
			To, Last uint64
			Messages []Record
		}
		if err := o.call(ctx, http.MethodGet, fmt.Sprint("/imports?after=", after), nil, &page); err != nil {
			return 0, err
		}
		for i := range page.Messages {
			x.addRecord(&page.Messages[i])
		}
		o.Progress("checking", page.To, page.Last)
		after = page.To
		if after >= page.Last {
			return page.Last, nil
		}
	}
}

// attemptsMax limits how often a request is sent, a second apart, while the server asks to retry.
const attemptsMax = 30

func (o *Options) call(ctx context.Context, method, path string, body, response any) error {
	for attempt := 1; ; attempt++ {
		err := o.Call(ctx, method, path, body, response)
		if code, _ := errors.AsType[parley.Code](err); !code.Retry() || attempt == attemptsMax {
			return err
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
