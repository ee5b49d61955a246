package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/parleychat/parley/internal/cluster/rotation"
	"github.com/parleychat/parley/node"
)

// outliveReaders has the process go on when nobody reads its log any more.
func outliveReaders() { signal.Ignore(syscall.SIGPIPE) }

// untilTold ends when the process is to stop in good order: on SIGTERM or an
// interrupt. A second one ends the process, also during a long start.
//
// Of a supervised process that is up to the supervisor. He sends SIGTERM when another
// process follows; the end of standard input, whose other end he holds, tells that
// none does, or that he has gone. A terminal sends interrupts, and its own end, to
// all processes at once; they are for him.
func untilTold(supervised bool) context.Context {
	if !supervised {
		ctx, cancel := context.WithCancelCause(context.Background())
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
		go func() {
			var cause error
			if <-signals == os.Interrupt {
				cause = rotation.ErrInterrupted
			}
			signal.Stop(signals)
			cancel(cause)
		}()
		return ctx
	}
	signal.Ignore(os.Interrupt, syscall.SIGHUP)
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	ctx, cancel := context.WithCancelCause(terminated)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel(node.ErrLast)
	}()
	context.AfterFunc(ctx, stop)
	return ctx
}
