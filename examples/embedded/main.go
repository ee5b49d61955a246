// Command embedded keeps named, durable event logs in a directory, with package logs.
//
//	embedded DIR append NAME EVENT...
//	embedded DIR read NAME
//	embedded DIR delete NAME
//	embedded DIR list
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/parleychat/parley/logs"
)

var errUsage = errors.New("usage: embedded DIR (append NAME EVENT... | read NAME | delete NAME | list)")

func main() {
	if err := run(context.Background(), os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) (err error) {
	if len(args) < 2 {
		return errUsage
	}
	store, err := logs.Open(args[0], nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()

	switch command, args := args[1], args[2:]; {
	case command == "append" && len(args) > 1:
		for _, event := range args[1:] {
			seq, err := store.Append(ctx, args[0], []byte(event))
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "%s: %d is on disk\n", args[0], seq)
		}
	case command == "read" && len(args) == 1:
		for record, err := range store.Read(ctx, args[0], logs.Oldest) {
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "%d %s\n", record.Seq, record.Data)
		}
	case command == "delete" && len(args) == 1:
		return store.Delete(ctx, args[0])
	case command == "list" && len(args) == 0:
		for name, err := range store.List(ctx) {
			if err != nil {
				return err
			}
			fmt.Fprintln(out, name)
		}
	default:
		return errUsage
	}
	return nil
}
