package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/parleychat/parley/cmd/parley/demo"
	"github.com/parleychat/parley/node"
)

// demoFlags are the flags of `parley demo` that say nothing of the world.
type demoFlags struct {
	listen, data   string
	live, fillOnly bool
}

func demoCommand() *cobra.Command {
	var o demo.Options
	var f demoFlags
	c := &cobra.Command{
		Use:   "demo",
		Short: "Run a development server with sample data",
		Long: `Fill an empty directory with sample users, conversations and years of message history,
then serve it like "parley serve --dev" and print which user to sign in as. A few
simulated users stay online: they read, reply and occasionally start writing, also in
conversations that you encrypt.

If the directory already holds a demo, it is reused with any messages sent since, and
--seed, --users, --messages and --years are ignored. To generate new data, remove the
directory. A directory with other content, or an interrupted fill, is rejected. The
result is an ordinary data directory that "parley serve --dev" can also serve.`,
		Example: `  parley demo
  parley demo --data big-demo --users 500 --messages 1000000 --fill-only`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(positive("users", o.Users), positive("messages", o.Messages), positive("years", o.Years)); err != nil {
				return err
			}
			if err := o.Check(); err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			return demoRun(cmd, o, f)
		},
	}
	flags := c.Flags()
	flags.StringVar(&f.listen, "listen", "127.0.0.1:8080", "`address` for client connections, as HOST:PORT")
	flags.StringVar(&f.data, "data", "demo-data", "data `directory` to fill and serve")
	flags.Uint64Var(&o.Seed, "seed", 1, "random seed; the same seed generates the same data")
	flags.IntVar(&o.Users, "users", 24, "number of users, 3 to 1000")
	flags.IntVar(&o.Messages, "messages", 20_000, "number of messages, 1 to 5,000,000")
	flags.Float64Var(&o.Years, "years", 3, "years of history, 0.01 to 20")
	flags.BoolVar(&f.live, "live", true, "run simulated users who read and reply")
	flags.BoolVar(&f.fillOnly, "fill-only", false, "exit after generating the data")
	return c
}

func demoRun(cmd *cobra.Command, o demo.Options, f demoFlags) error {
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the process
	world, err := demoWorld(ctx, cmd, o, f)
	if err != nil || f.fillOnly {
		return err
	}
	outliveReaders()
	raiseDescriptors()
	config := node.Config{Data: f.data, Listen: f.listen, Dev: true, Console: true, DevUsers: []string{world.Main, world.Second}}
	config.Chat.UserSearch, config.Chat.PresenceToMembers = true, true
	config.Calls.Launch = true
	n, err := node.Open(config)
	if err != nil {
		return err
	}
	slog.Warn("DEVELOPMENT ONLY: anyone who can reach this port can sign in as any user")
	said := fmt.Sprintf("listening on %s\nlog in as %s (most conversations), and as %s in a second window to see both sides\n", n.URL(), world.Main, world.Second)
	said += "to call the other window, click the phone or the camera in a chat; calls need livekit-server, which `make demo` builds\n"
	if f.live && len(world.Lively) > 0 {
		said += fmt.Sprintf("write to %s: these simulated users reply\n", strings.Join(world.Lively, ", "))
	}
	if _, err := fmt.Fprint(cmd.OutOrStdout(), said); err != nil {
		slog.Warn("cannot write to standard output", "err", err)
	}
	if !f.live {
		return n.Run(ctx)
	}
	return demoServe(ctx, n, world, filepath.Join(f.data, "demo-keys"))
}

// demoWorld fills the folder, or says that it goes on with what is there.
func demoWorld(ctx context.Context, cmd *cobra.Command, o demo.Options, f demoFlags) (demo.World, error) {
	found, err := demo.Find(f.data)
	if err != nil {
		return demo.World{}, err
	}
	if term.IsTerminal(int(os.Stderr.Fd())) && found == nil {
		bar := progressbar.NewOptions(o.Messages,
			progressbar.OptionSetWriter(os.Stderr), progressbar.OptionSetDescription("filling "+f.data),
			progressbar.OptionSetWidth(30), progressbar.OptionShowCount(), progressbar.OptionThrottle(100*time.Millisecond),
			progressbar.OptionClearOnFinish(),
		)
		o.Progress = func(done, _ int) { _ = bar.Set(done) }
		defer func() { _ = bar.Finish() }()
	}
	o.Logger = quietLogger()
	w, err := demo.Prepare(ctx, f.data, o)
	if errors.Is(err, context.Canceled) {
		return w, fmt.Errorf("interrupted while filling %s; remove the directory and run the demo again", f.data)
	}
	if err != nil {
		return w, err
	}
	said := "filled"
	if found != nil {
		said = "reusing"
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s %s: %d users, %d messages over %g years up to %s, seed %d\n",
		said, f.data, w.Users, w.Messages, w.Years, w.Until.Format(time.DateOnly), w.Seed)
	return w, err
}

// demoServe runs the node with people who live in it. They leave first.
func demoServe(ctx context.Context, n *node.Node, w demo.World, keys string) error {
	server := "ws" + strings.TrimPrefix(n.URL(), "http") + "/ws"
	serving, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	living, leave := context.WithCancel(ctx)
	defer leave()
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		_ = demo.Live(living, w, demo.LiveOptions{ // it has logged who could not
			URL: server, Keys: keys, Logger: quietLogger(),
			Token: func(ctx context.Context, who string) (string, error) {
				return fetchDevelopmentToken(ctx, server, who)
			},
		})
		<-living.Done()
		end()
	}()
	err := n.Run(serving)
	leave()
	<-gone
	return err
}

// quietLogger tells what goes wrong and nothing else.
func quietLogger() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
}
