package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"strings"
	"time"

	"github.com/parleychat/parley/bench/peers/rivals"
)

var errBroken = errors.New("parley lost, duplicated or reordered a message")

// talk compares servers by users who talk, and writes what came of it.
func talk(ctx context.Context, out, progress io.Writer, arguments []string) error {
	flags := flag.NewFlagSet("parley-peers talk", flag.ContinueOnError)
	flags.SetOutput(progress)
	o := rivals.Options{Progress: progress}
	names := flags.String("peers", "", "comma-separated servers to compare (default: all)")
	programs := flags.String("programs", "bin/peers,bin", "comma-separated directories to search for server programs before PATH")
	asJSON := flags.Bool("json", false, "print the report as JSON")
	flags.IntVar(&o.Users, "users", 200, "number of users, who chat in pairs")
	flags.IntVar(&o.InFlight, "inflight", 16, "messages in flight per user")
	flags.DurationVar(&o.Duration, "duration", 10*time.Second, "measurement time per server and round")
	flags.DurationVar(&o.Warmup, "warmup", 5*time.Second, "warm-up time before each measurement")
	flags.IntVar(&o.Rounds, "rounds", 3, "number of interleaved rounds")
	flags.BoolVar(&o.Crashes, "crashes", true, "also kill each server and simulate a power cut (the power cut requires root)")
	flags.StringVar(&o.Data, "data", "", "parent of the servers' temporary data directories")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if *names != "" {
		o.Names = strings.Split(*names, ",")
	}
	o.Programs = strings.Split(*programs, ",")
	r, err := rivals.Compare(ctx, o)
	if err != nil {
		return err
	}
	write := r.WriteText
	if *asJSON {
		write = r.WriteJSON
	}
	if err := write(out); err != nil {
		return err
	}
	if r.Failed() {
		return errBroken
	}
	return nil
}
