package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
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
	files := flags.String("out", "", "also write the report to NAME.json, NAME.txt, NAME.svg and NAME.md")
	asJSON := flags.Bool("json", false, "print the report as JSON")
	flags.IntVar(&o.Users, "users", 200, "number of users, who chat in pairs")
	flags.IntVar(&o.InFlight, "inflight", 16, "messages in flight per user")
	flags.DurationVar(&o.Duration, "duration", 10*time.Second, "measurement time per server and round")
	flags.DurationVar(&o.Warmup, "warmup", 5*time.Second, "warm-up time before each measurement")
	flags.IntVar(&o.Rounds, "rounds", 3, "number of interleaved rounds")
	flags.BoolVar(&o.Crashes, "crashes", true, "also kill each server and simulate a power cut (the power cut requires root); of a cluster, kill the leader")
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
	if *files != "" {
		for end, write := range map[string]func(io.Writer) error{".json": r.WriteJSON, ".txt": r.WriteText, ".svg": r.WriteSVG, ".md": r.WritePage} {
			if err := writeFile(*files+end, write); err != nil {
				return err
			}
		}
	}
	if r.Failed() {
		return errBroken
	}
	return nil
}

func writeFile(name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return errors.Join(write(f), f.Close())
}
