package main

import (
	"context"
	"io"
	"log/slog"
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

// untilHangup also ends on SIGHUP, which "systemctl reload" and package upgrades send. The service
// manager then starts the binary that is on disk.
func untilHangup(ctx context.Context) context.Context {
	if signal.Ignored(syscall.SIGHUP) { // under nohup or the supervisor
		return ctx
	}
	ctx, cancel := context.WithCancel(ctx)
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		defer cancel()
		select {
		case <-hangups:
			slog.Info("stopping gracefully on SIGHUP; without --gateways, a server is upgraded by a restart")
		case <-ctx.Done():
		}
	}()
	return ctx
}
