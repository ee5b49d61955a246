package node

import (
	"cmp"
	"fmt"
	"time"

	"github.com/parleychat/parley/internal/base/text/wordlist"
	"github.com/parleychat/parley/internal/events/webhook"
	"github.com/parleychat/parley/internal/leader/hook"
)

// The default and the range of HookConfig.Timeout.
const (
	DefaultHookTimeout = 2 * time.Second
	HookTimeoutMin     = 10 * time.Millisecond
	HookTimeoutMax     = 10 * time.Second
)

// HookConfig names the endpoint that allows or rejects sends and edits. See docs/backend/moderation.md.
type HookConfig struct {
	// URL is the endpoint. It may be empty if BlockedWords is set.
	URL string

	// Secret signs the requests: "whsec_" and at least 24 random bytes in base64. During a
	// rotation it holds several secrets, one per line.
	Secret string

	// Timeout limits the time from the arrival of a message to the end of the endpoint's
	// response. Default DefaultHookTimeout.
	Timeout time.Duration

	// FailOpen stores a message unchecked when the endpoint fails. By default the sender gets
	// parley.Unavailable and retries.
	FailOpen bool

	// AllText also asks the endpoint about reactions, titles, descriptions and profiles.
	AllText bool

	// LiveText shows users' streamed replies as they grow. The endpoint still checks only the final text.
	LiveText bool

	// BlockedWords names a file with a word or phrase on each line, which is reloaded when it changes.
	// A text that contains one is rejected before the endpoint is asked.
	BlockedWords string

	// ReportBlockedWords stores and reports such a message instead.
	ReportBlockedWords bool
}

type sendHook struct {
	endpoint *hook.Endpoint
	gate     *hook.Gate
}

// build runs before the store is open.
func (h *sendHook) build(config *Config) error {
	c := config.Hook
	if c == (HookConfig{}) {
		return nil
	}
	o := hook.Options{AllText: c.AllText, LiveText: c.LiveText, ReportWords: c.ReportBlockedWords, Logger: config.Logger}
	if c.URL != "" || c.BlockedWords == "" {
		if err := c.setEndpoint(&o); err != nil {
			return err
		}
	}
	if c.BlockedWords != "" && config.words == nil {
		words, err := wordlist.Open(c.BlockedWords, config.Logger)
		if err != nil {
			return fmt.Errorf("blocked words: %w", err)
		}
		config.words = words
	}
	o.Words = config.words
	h.endpoint = hook.NewEndpoint(o)
	h.gate = hook.NewGate(h.endpoint)
	return nil
}

func (c HookConfig) setEndpoint(o *hook.Options) error {
	if err := webhook.CheckURL(c.URL); err != nil {
		return fmt.Errorf("hook URL: %w", err)
	}
	timeout := cmp.Or(c.Timeout, DefaultHookTimeout)
	if timeout < HookTimeoutMin || timeout > HookTimeoutMax {
		return fmt.Errorf("hook timeout (%v) must be between %v and %v", timeout, HookTimeoutMin, HookTimeoutMax)
	}
	signer, err := webhook.ParseSecrets([]byte(c.Secret))
	if err != nil {
		return fmt.Errorf("hook secret: %w", err)
	}
	o.URL, o.Signer, o.Timeout, o.FailOpen = c.URL, signer, timeout, c.FailOpen
	return nil
}

func (h *sendHook) close() {
	if h.endpoint != nil {
		h.endpoint.Close()
	}
}
