// Streams replies from standard input, as ../writers.mjs describes.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"

	"github.com/parleychat/parley/clients/server/admin"
)

// source returns one line for each Read.
type source struct{ lines *bufio.Scanner }

func (s source) Read(p []byte) (int, error) {
	if !s.lines.Scan() {
		return 0, io.ErrUnexpectedEOF
	}
	switch s.lines.Text() {
	case "!end":
		return 0, io.EOF
	case "!throw":
		return 0, errors.New("source")
	case "!echo":
		fmt.Println("echo")
		return 0, nil
	case "!wrong":
		return copy(p, "\xff"), nil
	}
	return copy(p, s.lines.Bytes()), nil
}

func stream(parley *admin.Client, chat, key string, text io.Reader) string {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	defer context.AfterFunc(ctx, func() { fmt.Println("signal") })()
	_, err := parley.StreamReply(ctx, chat, text, admin.StartReplyRequest{From: "bot", IdempotencyKey: key})
	switch e, refused := errors.AsType[*admin.Error](err); {
	case err == nil:
		return "ok"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case refused:
		return e.Code
	}
	return err.Error()
}

func main() {
	parley := admin.New(os.Getenv("PARLEY_URL"), os.Getenv("PARLEY_KEY"))
	parley.Attempts = 1
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if arguments, ok := strings.CutPrefix(lines.Text(), "!start "); ok {
			chat, key, _ := strings.Cut(arguments, " ")
			fmt.Println(stream(parley, chat, key, source{lines}))
		}
	}
}
