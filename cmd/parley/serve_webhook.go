package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/internal/base/text/textfile"
	"github.com/parleychat/parley/internal/events/webhook"
	"github.com/parleychat/parley/node"
)

// webhookFlags are those of the endpoints that receive events.
type webhookFlags struct {
	single webhookEntry
	named  config.Records[webhookEntry]
}

// webhookEntry is an endpoint whose secret has not been read yet.
type webhookEntry struct {
	webhook.Endpoint
	secretFile string
	tenants    []string
}

const webhookSecretFileMax = 64 << 10

func (s *webhookFlags) add(f *pflag.FlagSet) {
	s.single.BatchSize, s.single.Timeout = webhook.DefaultBatchSize, webhook.DefaultTimeout
	s.named = config.Records[webhookEntry]{Max: webhook.NamedMax, Define: defineWebhook, Check: checkWebhook}
	f.StringVar(&s.single.URL, "webhook-url", "", "`URL` that receives events as signed POST requests; requires --webhook-secret-file")
	f.StringVar(&s.single.secretFile, "webhook-secret-file", "",
		"`file` with the secret that signs requests to --webhook-url, or several, one per line; "+
			"create it with: echo \"whsec_$(openssl rand -base64 32)\" > FILE")
	f.StringSliceVar(&s.single.Types, "webhook-types", nil,
		"event `types` to send to --webhook-url, such as message.created,member.* (default: all)")
	f.BoolVar(&s.single.Structured, "webhook-structured", false,
		"send --webhook-url one event per request (the structured mode of CloudEvents) instead of arrays of events")
	f.Var(&s.named, "webhooks",
		"`list` of named webhook endpoints in YAML or JSON, each with name, url, "+
			"secret-file and optionally types, tenants, batch-size, structured and timeout")
}

func defineWebhook(keys *pflag.FlagSet, e *webhookEntry) {
	keys.StringVar(&e.Name, "name", "", "")
	keys.StringVar(&e.URL, "url", "", "")
	keys.StringVar(&e.secretFile, "secret-file", "", "")
	keys.StringSliceVar(&e.Types, "types", nil, "")
	keys.StringSliceVar(&e.tenants, "tenants", nil, "")
	keys.IntVar(&e.BatchSize, "batch-size", webhook.DefaultBatchSize, "")
	keys.BoolVar(&e.Structured, "structured", false, "")
	keys.DurationVar(&e.Timeout, "timeout", webhook.DefaultTimeout, "")
}

// checkWebhook does not open the secret file: other commands that share the config file may not
// have access to it.
func checkWebhook(e *webhookEntry, earlier []webhookEntry) (key string, err error) {
	switch {
	case e.Name == "":
		return "name", errors.New("each webhook needs a name, which identifies its position and metrics")
	case slices.ContainsFunc(earlier, func(other webhookEntry) bool { return other.Name == e.Name }):
		return "name", fmt.Errorf("another webhook is named %q", e.Name)
	case e.secretFile == "":
		return "secret-file", errors.New("each webhook needs a file with its whsec_ secret")
	}
	for _, text := range e.tenants {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return "tenants", fmt.Errorf("%.40q is not a tenant ID; expected a number from 0 to 4294967295", text)
		}
		e.Tenants = append(e.Tenants, parley.TenantID(id))
	}
	return e.Check()
}

func (s *webhookFlags) apply(_ *pflag.FlagSet, c *node.Config) error {
	switch e := &s.single; {
	case e.URL == "" && e.secretFile != "":
		return usagef("--webhook-secret-file requires --webhook-url")
	case e.URL == "" && len(e.Types) > 0:
		return usagef("--webhook-types requires --webhook-url")
	case e.URL == "" && e.Structured:
		return usagef("--webhook-structured requires --webhook-url")
	case e.URL == "":
	case e.secretFile == "":
		return usagef(`--webhook-url requires --webhook-secret-file; create one with: echo "whsec_$(openssl rand -base64 32)" > FILE`)
	default:
		if key, err := e.Check(); err != nil {
			return usagef("--webhook-%s: %w", key, err)
		}
		if err := e.addTo(c); err != nil {
			return fmt.Errorf("--webhook-secret-file: %w", err)
		}
	}
	for _, e := range s.named.Items {
		if err := e.addTo(c); err != nil {
			return fmt.Errorf("--webhooks: secret-file of %q: %w", e.Name, err)
		}
	}
	return nil
}

// addTo reads the secret and adds the endpoint to c.
func (e *webhookEntry) addTo(c *node.Config) (err error) {
	e.Secret, err = readWebhookSecret(e.secretFile)
	if err != nil {
		return err
	}
	c.Webhooks = append(c.Webhooks, node.Webhook(e.Endpoint))
	return nil
}

// readWebhookSecret reads and checks a file of Standard Webhooks secrets.
func readWebhookSecret(path string) (string, error) {
	f, err := textfile.Open(path)
	if err != nil {
		if strings.HasPrefix(path, "whsec_") { // err would quote it
			return "", errors.New("expected the path of a file, not the secret itself")
		}
		return "", err
	}
	defer func() { _ = f.Close() }()
	secret, err := io.ReadAll(io.LimitReader(f, webhookSecretFileMax+1))
	switch {
	case err != nil:
		return "", err
	case len(secret) > webhookSecretFileMax:
		return "", fmt.Errorf("%s is larger than %d KiB", path, webhookSecretFileMax>>10)
	}
	if _, err := webhook.ParseSecrets(secret); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(secret), nil
}
