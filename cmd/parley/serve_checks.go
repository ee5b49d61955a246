package main

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/text/textfile"
	"github.com/parleychat/parley/internal/chat"
)

// checkAuth checks the flags that choose how tokens are verified.
func (s *storeFlags) checkAuth() error {
	switch c := &s.node; {
	case c.Dev && c.Keys != "":
		return usagef("--dev cannot be combined with --keys; remove one")
	case c.Dev && c.JWKSURL != "":
		return usagef("--dev cannot be combined with --jwks-url; remove one")
	case c.Dev && c.OIDC.ClientID != "":
		return usagef("--dev cannot be combined with --oidc-client-id; remove one")
	case c.OIDC.ClientID != "" && auth.CheckJWKSURL(c.Issuer) != nil:
		return usagef("--oidc-client-id requires --issuer (%q) to be the https:// URL of your identity provider; "+
			"http:// is allowed only on loopback", c.Issuer)
	case !c.Dev && c.Keys == "" && c.JWKSURL == "" && auth.CheckJWKSURL(c.Issuer) != nil:
		return usagef(`no keys to verify tokens: set --issuer to the https:// URL of an identity provider, ` +
			`--jwks-url for its keys, --keys for a key file (see "parley keygen"), or --dev for local development`)
	case c.JWKSURL != "" && c.Issuer == "":
		return usagef(`--jwks-url requires --issuer, the "iss" claim of your identity provider's tokens`)
	case c.JWKSURL != "":
		if err := auth.CheckJWKSURL(c.JWKSURL); err != nil {
			return usagef("--jwks-url: %w", err)
		}
	}
	return nil
}

// checkRanges checks the numeric flags.
func (s *storeFlags) checkRanges() error {
	c, e := &s.node, &s.node.Chat.Engine
	switch {
	case !(c.TraceShare >= 0 && c.TraceShare <= 1):
		return usagef("--trace-share (%v) must be between 0 and 1", c.TraceShare)
	case e.SealAfter > 0 && e.ArchiveAfter < e.SealAfter:
		return usagef("--archive-after (%s) must be at least --seal-after (%s)", formatValue(e.ArchiveAfter), formatValue(e.SealAfter))
	case chat.CheckRules(c.Chat.Rules) != nil:
		return usagef("%w", chat.CheckRules(c.Chat.Rules))
	case e.HeadGrowth < 0 || e.HeadGrowth > headGrowthMax:
		return usagef("--head-growth (%d) must be between 1 and %d, or 0 to choose by the available memory", e.HeadGrowth, headGrowthMax)
	case e.CommitInterval < 0 || e.CommitInterval > 40*time.Millisecond:
		return usagef("--commit-interval (%s) must be between 0, which turns it off, and 40ms", formatValue(e.CommitInterval))
	case c.Chat.Retention != 0 && c.Chat.Retention < time.Hour:
		return usagef("--retention (%s) must be at least 1h, or 0 to keep messages forever", formatValue(c.Chat.Retention))
	}
	return cmp.Or(
		atLeast("heads", e.HeadsMax, 2),
		atLeast("erase-within", e.EraseWithin, time.Minute),
		atLeast("scrub-every", e.ScrubEvery, 0),
		atLeast("edit-window", c.Chat.EditWindow, 0),
		atLeast("delete-window", c.Chat.DeleteWindow, 0),
		atLeast("stream-timeout", c.Cluster.StreamTimeout, 5*time.Second),
		atLeast("conversation-rate", c.Cluster.ConversationRate, 0),
		positive("key-rate", c.KeyRate),
		positive("head-size", s.head),
		positive("row-memory", s.rowMemory),
		positive("rows-max", e.RowsMax),
		positive("block-cache", s.blockCache),
		positive("list-index-memory", s.listIndex),
		positive("seal-after", e.SealAfter),
		positive("archive-rate", s.archiveRate),
		positive("archive-keep", e.ArchiveKeep),
		positive("scrub-rate", s.scrubRate),
		positive("media-size", s.media.file),
		positive("media-user-files", c.Media.UserFilesMax),
		positive("media-user-bytes", s.media.user),
		positive("media-user-storage", s.media.storage),
		positive("media-uploads", c.Media.UploadsMax),
		positive("media-reserve", s.media.reserve),
	)
}

func atLeast[T ~int | ~int64 | ~float64](flag string, value, least T) error {
	if value < least {
		return usagef("--%s (%s) must be at least %s", flag, formatValue(value), formatValue(least))
	}
	return nil
}

func positive[T ~int | ~int64 | ~float64](flag string, value T) error {
	if value <= 0 {
		return usagef("--%s (%s) must be greater than 0", flag, formatValue(value))
	}
	return nil
}

// formatValue formats a flag's value as a user would type it: 720h, not 720h0m0s.
func formatValue(value any) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(fmt.Sprint(value))
}

// preflight finds mistakes that would otherwise surface deep in the start-up, where
// the error cannot name the flag. These are failures (status 1), not usage errors.
func preflight(f *pflag.FlagSet) error {
	value := func(name string) string {
		text, _ := f.GetString(name) // empty if the command has no such flag
		return text
	}
	for _, name := range []string{"listen", "admin-listen", "cluster-listen", "redirect-listen"} {
		if address := value(name); address != "" {
			_, port, err := net.SplitHostPort(address)
			if err == nil && !strings.HasPrefix(address, "fd:") {
				_, err = net.LookupPort("tcp", port)
			}
			if err != nil {
				return fmt.Errorf("--%s (%q) must be HOST:PORT or PORT, such as 127.0.0.1:8080", name, address)
			}
		}
	}
	if err := checkMemoryFlag(f); err != nil {
		return err
	}
	for _, name := range []string{"keys", "tls-cert", "tls-key"} {
		_, variable := textfile.Variable(value(name))
		if _, err := os.Stat(value(name)); value(name) != "" && !variable && err != nil {
			return fmt.Errorf("--%s: %w", name, textfile.HideSecret(err))
		}
	}
	for _, name := range []string{"issuer", "audience", "subject-claim"} {
		if dev, _ := f.GetBool("dev"); dev && value(name) != "" {
			return fmt.Errorf("--%s cannot be combined with --dev; remove one", name)
		}
	}
	if d, _ := f.GetDuration("slow-sync"); d < 0 {
		return fmt.Errorf("--slow-sync (%v) must not be negative", d)
	}
	return nil
}
