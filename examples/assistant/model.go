package main

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"
)

// standIn takes the place of a language model. Replace complete with a call of your model's streaming API.
type standIn struct{ pace time.Duration }

const explanation = "I only stand in for a language model, so I cannot help with that. But you can watch this answer grow word by word, " +
	"open it on another device while I write, or stop me. However many words I send, the server stores the reply once, when I finish."

// complete yields the answer to a prompt in small parts.
func (m standIn) complete(ctx context.Context, prompt string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for word := range strings.SplitAfterSeq(fmt.Sprintf("You wrote “%.80s”. %s", prompt, explanation), " ") {
			select {
			case <-ctx.Done():
				return
			case <-time.After(m.pace):
			}
			if !yield(word) {
				return
			}
		}
	}
}
