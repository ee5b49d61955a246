package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// eventPrinter prints the event feed.
type eventPrinter struct {
	*operator
	follow  bool
	types   []string
	cursor  string
	file    cursorFile
	notices io.Writer
}

const (
	eventsWait       = "15"             // seconds; the most that the server allows
	eventsTimeout    = 40 * time.Second // of one request, so that a dead connection is noticed
	eventsPageMax    = 64 << 20         // bytes; well above what a server sends
	eventsBackoffMin = 100 * time.Millisecond
	eventsBackoffMax = 5 * time.Second
)

func (o *operator) eventsCommand() *cobra.Command {
	p := &eventPrinter{operator: o}
	cmd := &cobra.Command{
		Use: "events", Short: "Print the event feed, as JSON Lines", Args: exactly(0, "no arguments"),
		Long: `Print the events of the API key's tenant, one CloudEvent per line, oldest first.

The server must run with --events or have an event consumer. With --follow, the command
waits for new events and reconnects when the server restarts or is overloaded. It exits
with status 0 on SIGINT or SIGTERM, or when its output is closed.`,
		Example: `  parley admin events --follow --cursor now --types message.created | jq -r .data.text
  parley admin events --cursor-file events.cursor >> events.jsonl`,
		RunE: p.run,
	}
	f := cmd.Flags()
	f.BoolVarP(&p.follow, "follow", "f", false, "keep waiting for new events")
	f.StringSliceVar(&p.types, "types", nil,
		"print only these event `types`, such as message.created or member.*; gap events are always printed")
	f.StringVar(&p.cursor, "cursor", "oldest", "`position` to start after: a feed cursor, an event's id, oldest or now")
	f.StringVar((*string)(&p.file), "cursor-file", "", "`file` that keeps the cursor between runs; once it has one, --cursor is ignored")
	cmd.AddCommand(o.consumersCommand(), o.replayCommand())
	return cmd
}

func (p *eventPrinter) run(cmd *cobra.Command, _ []string) error {
	if u, err := url.Parse(p.url); err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return usagef("invalid value %q for --url: expected an http or https URL", p.url)
	}
	if err := rejectEmptyFlags(cmd, "cursor", "cursor-file", "types"); err != nil {
		return err
	}
	stored, err := p.file.load()
	if err != nil {
		return err
	}
	p.cursor, p.notices = cmp.Or(stored, p.cursor), cmd.ErrOrStderr()
	outliveReaders() // a write then fails with EPIPE
	ctx := cmd.Context()
	if p.follow {
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		var watcher sync.WaitGroup
		defer watcher.Wait()
		defer stop()
		watcher.Go(func() {
			awaitClosedPipe(ctx, p.out)
			stop() // a second signal ends a blocked write
		})
	}
	err = p.print(ctx)
	interrupted := p.follow && ctx.Err() != nil && errors.Is(err, context.Canceled)
	if errors.Is(err, errOutputClosed) || interrupted {
		return nil
	}
	return err
}

// rejectEmptyFlags keeps an unset shell variable from selecting a flag's default.
func rejectEmptyFlags(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		if cmd.Flags().Changed(name) && !hasValue(cmd.Flags(), name) {
			return usagef("--%s is empty", name)
		}
	}
	return nil
}

type eventPage struct {
	Events []json.RawMessage
	Cursor string
	More   bool
}

func (p *eventPrinter) print(ctx context.Context) error {
	query := url.Values{"limit": {"1000"}, "types": p.types}
	for saved := ""; ; {
		query.Set("cursor", p.cursor)
		page, err := p.next(ctx, query)
		if err != nil {
			return err
		}
		if err := printJSONLines(p.out, page.Events); err != nil {
			return err
		}
		p.cursor = page.Cursor
		if p.cursor != saved {
			if err := p.file.save(p.cursor); err != nil {
				return err
			}
			saved = p.cursor
		}
		if p.follow { // not in the first request: if that were cut off, "now" would move
			query.Set("wait", eventsWait)
		} else if !page.More {
			return nil
		}
	}
}

// next reads a page. With --follow it retries what may pass.
func (p *eventPrinter) next(ctx context.Context, query url.Values) (eventPage, error) {
	reported := ""
	for backoff := eventsBackoffMin; ; backoff = min(2*backoff, eventsBackoffMax) {
		page, err := p.read(ctx, query)
		switch {
		case err == nil:
			return page, nil
		case ctx.Err() != nil:
			return page, ctx.Err()
		case !p.follow || !temporaryFailure(err):
			return page, err
		case err.Error() != reported:
			reported = err.Error()
			_, _ = fmt.Fprintf(p.notices, "parley: %s; retrying\n", chatClean(reported))
		}
		select {
		case <-time.After(backoff/2 + rand.N(backoff/2)):
		case <-ctx.Done():
			return page, ctx.Err()
		}
	}
}

func (p *eventPrinter) read(ctx context.Context, query url.Values) (page eventPage, err error) {
	ctx, cancel := context.WithTimeout(ctx, eventsTimeout)
	defer cancel()
	r, err := p.request(ctx, http.MethodGet, "/events?"+query.Encode(), nil, "")
	if err != nil {
		return page, err
	}
	defer func() { _ = r.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(r.Body, eventsPageMax))
	if err != nil {
		return page, &url.Error{Op: "Read", URL: r.Request.URL.Redacted(), Err: err}
	}
	if json.Unmarshal(text, &page) != nil || page.Cursor == "" {
		return page, &foreignResponseError{r.StatusCode, r.Status}
	}
	return page, nil
}

// temporaryFailure reports whether the same request may succeed later.
func temporaryFailure(err error) bool {
	if problem, ok := errors.AsType[*apiProblem](err); ok {
		return problem.Code.Retry()
	}
	if r, ok := errors.AsType[*foreignResponseError](err); ok { // a proxy's, or a server's that is still starting
		return r.code >= http.StatusInternalServerError || r.code == http.StatusTooManyRequests || r.code == http.StatusRequestTimeout
	}
	_, network := errors.AsType[*url.Error](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return network && !untrusted && !errors.Is(err, http.ErrSchemeMismatch)
}

var errOutputClosed = errors.New("the output is closed")

// printJSONLines prints one value per line. It escapes the control characters that JSON
// allows in strings, so the values stay the same and a terminal obeys none of them.
func printJSONLines(out io.Writer, values []json.RawMessage) error {
	var lines, compact bytes.Buffer
	for _, v := range values {
		compact.Reset()
		if err := json.Compact(&compact, v); err != nil {
			return err
		}
		for _, r := range compact.String() {
			if chatBad(r) {
				_, _ = fmt.Fprintf(&lines, `\u%04x`, r)
			} else {
				lines.WriteRune(r)
			}
		}
		lines.WriteByte('\n')
	}
	_, err := lines.WriteTo(out)
	if errors.Is(err, syscall.EPIPE) {
		return errOutputClosed
	}
	return err
}

// awaitClosedPipe returns when ctx ends, or when out is a pipe that has lost its reader.
func awaitClosedPipe(ctx context.Context, out io.Writer) {
	var pipe []unix.PollFd
	if f, ok := out.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
			pipe = []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLOUT}}
		}
	}
	for tick := time.Tick(250 * time.Millisecond); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		if n, err := unix.Poll(pipe, 0); err == nil && n > 0 && pipe[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0 {
			return
		}
	}
}
