package main

import (
	"fmt"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/events/webhook"
	"github.com/parleychat/parley/node"
)

// hookFlags are those of the moderation hook and the word list.
type hookFlags struct {
	config      node.HookConfig
	secretFile  string
	wordsAction string
}

func (s *hookFlags) add(f *pflag.FlagSet) {
	c := &s.config
	f.StringVar(&c.URL, "hook-url", "",
		"`URL` of a moderation hook that allows or rejects each send and edit of a user; requires --hook-secret-file")
	f.StringVar(&s.secretFile, "hook-secret-file", "",
		"`file` with the whsec_ secret that signs requests to --hook-url; one secret per line during rotation")
	f.DurationVar(&c.Timeout, "hook-timeout", node.DefaultHookTimeout,
		"how long a message waits for the response of --hook-url, including its time in the queue")
	f.BoolVar(&c.AllText, "hook-all-text", false,
		"also apply --hook-url and --blocked-words to reactions, titles, descriptions, display names and pictures")
	f.BoolVar(&c.LiveText, "hook-live-text", false,
		"show users' streamed replies as they grow, although --hook-url and --blocked-words check only the final text")
	f.BoolVar(&c.FailOpen, "hook-fail-open", false,
		"store messages unchecked when --hook-url fails or times out, instead of making senders retry")
	f.StringVar(&c.BlockedWords, "blocked-words", "",
		"`file` with a word or phrase on each line that users' messages must not contain; reloaded when it changes")
	f.StringVar(&s.wordsAction, "blocked-words-action", "reject",
		"`action` for a message that matches --blocked-words: reject, or report to store it and file a report")
}

func (s *hookFlags) apply(_ *pflag.FlagSet, config *node.Config) error {
	c := s.config
	c.ReportBlockedWords = s.wordsAction == "report"
	switch {
	case s.wordsAction != "reject" && !c.ReportBlockedWords:
		return usagef("--blocked-words-action (%q) must be reject or report", s.wordsAction)
	case c.ReportBlockedWords && c.BlockedWords == "":
		return usagef("--blocked-words-action requires --blocked-words")
	case c.BlockedWords != "" && c.URL == "" && s.secretFile == "" && !c.FailOpen && c.Timeout == node.DefaultHookTimeout:
		config.Hook = c
		return nil
	case c == node.HookConfig{Timeout: node.DefaultHookTimeout} && s.secretFile == "":
		return nil
	case c.URL == "":
		return usagef("--hook-live-text, --hook-all-text, --hook-secret-file, --hook-timeout and --hook-fail-open require --hook-url")
	case s.secretFile == "":
		return usagef(`--hook-url requires --hook-secret-file; create one with: echo "whsec_$(openssl rand -base64 32)" > hook.secret`)
	case c.Timeout < node.HookTimeoutMin || c.Timeout > node.HookTimeoutMax:
		return usagef("--hook-timeout (%v) must be between %v and %v", c.Timeout, node.HookTimeoutMin, node.HookTimeoutMax)
	}
	err := webhook.CheckURL(c.URL)
	if err != nil {
		return usagef("--hook-url: %w", err)
	}
	c.Secret, err = readWebhookSecret(s.secretFile)
	if err != nil {
		return fmt.Errorf("--hook-secret-file: %w", err)
	}
	config.Hook = c
	return nil
}
