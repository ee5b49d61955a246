// Assistant answers every direct message with a streamed reply. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"io"
	"log"
	"os"
	"os/signal"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// answersMax limits the replies that are written at once.
const answersMax = 8

func main() {
	url := flag.String("url", "ws://127.0.0.1:8080/ws", "WebSocket `URL` of the server")
	pace := flag.Duration("pace", 80*time.Millisecond, "how long the model takes for a word")
	flag.Parse()
	token := os.Getenv("PARLEY_TOKEN")
	if token == "" {
		log.Fatal(`set PARLEY_TOKEN to the assistant's token; "parley token assistant" prints one`)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, *url, token, standIn{*pace})
	if stop(); err != nil {
		log.Fatal(err)
	}
}

// run answers until ctx ends.
func run(ctx context.Context, url, token string, model standIn) error {
	c, err := client.Open(client.Options{URL: url, Token: func(context.Context) (string, error) { return token, nil }})
	if err != nil {
		return err
	}
	var answering sync.WaitGroup
	places := make(chan struct{}, answersMax)
	for event := range c.Events(ctx) {
		switch e := event.(type) {
		case client.Stopped:
			err = e.Err
		case client.Received:
			question, ok := questionIn(c, e)
			if !ok {
				continue
			}
			places <- struct{}{}
			answering.Go(func() {
				defer func() { <-places }()
				if err := answer(ctx, c, model, question); err != nil {
					log.Printf("cannot answer message %d in %v: %v", question.Seq, question.Conversation, err)
				}
			})
		}
	}
	answering.Wait()
	return errors.Join(err, c.Close())
}

// questionIn returns the newest text of the other user in a direct conversation, unless it is answered already.
func questionIn(c *client.Client, e client.Received) (m client.Message, ok bool) {
	v, err := c.Conversation(e.Conversation)
	if err != nil || !e.Conversation.IsDirect() {
		return m, false
	}
	for _, next := range e.Messages {
		if next.Seq > v.Marks.Read && next.From != c.User() && next.Kind == parley.KindText && len(next.Body) > 0 {
			m, ok = next, true
		}
	}
	return m, ok && c.MarkRead(e.Conversation, m.Seq) == nil
}

func answer(ctx context.Context, c *client.Client, model standIn, question client.Message) error {
	reply, err := c.StreamReply(ctx, question.Conversation, client.Extras{ReplyTo: question.Seq})
	if err != nil {
		return err
	}
	for word := range model.complete(ctx, question.Text()) {
		if _, err := io.WriteString(reply, word); err != nil {
			break // a reader has stopped it, or Finish reports why it cannot go on
		}
	}
	// Also store the text so far when the program is interrupted.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()
	return reply.Finish(ctx)
}
