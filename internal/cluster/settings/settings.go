package settings

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/chat"
)

// Path is where the leader serves the cluster's settings: a JSON object whose keys are
// flag names, and whose values are strings in the flags' syntax.
const Path = "/cluster/settings"

// Values are the flags whose values a cluster keeps in its log.
type Values struct {
	chat.Settings
	events bool
}

func settingsOf(s *chat.Service) Values {
	return Values{chat.SettingsOf(s), chat.Outbox{Service: s}.Enabled()}
}

// fields returns a *time.Duration or a *bool for each flag name.
func (s *Values) fields() map[string]any {
	return map[string]any{
		"edit-window": &s.EditWindow, "delete-window": &s.DeleteWindow, "retention": &s.Retention,
		"refuse-blocked": &s.RefuseBlocked, "events": &s.events,
	}
}

func (s *Values) format() map[string]string {
	values := make(map[string]string)
	for name, field := range s.fields() {
		switch v := field.(type) {
		case *time.Duration:
			values[name] = strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(v.String())
		case *bool:
			values[name] = strconv.FormatBool(*v)
		}
	}
	return values
}

// parse changes the settings that are named.
func (s *Values) parse(values map[string]any) (err error) {
	fields := s.fields()
	for _, name := range slices.Sorted(maps.Keys(values)) {
		text := fmt.Sprint(values[name])
		switch v := fields[name].(type) {
		case *time.Duration:
			*v, err = time.ParseDuration(text)
			if err != nil || *v < 0 {
				return fmt.Errorf("--%s (%.40q) must be a duration such as 15m or 720h, or 0 for no limit", name, text)
			}
		case *bool:
			*v, err = strconv.ParseBool(text)
			if err != nil {
				return fmt.Errorf("--%s (%.40q) must be true or false", name, text)
			}
		default:
			return fmt.Errorf("%.40q is not a cluster setting; those are %s", name, strings.Join(slices.Sorted(maps.Keys(fields)), ", "))
		}
	}
	if s.Retention != 0 && s.Retention < chat.TimerMin {
		return fmt.Errorf("--retention (%s) must be at least 1h, or 0 to keep messages forever", s.format()["retention"])
	}
	s.Settings = s.Rounded()
	return nil
}

// Warn logs each flag that is set to something else than the cluster uses.
func Warn(logger *slog.Logger, flags, logged chat.Settings) {
	format := func(s chat.Settings) map[string]string { return (&Values{Settings: s}).format() }
	own, cluster, defaults := format(flags.Rounded()), format(logged), format(chat.Settings{})
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if own[name] != cluster[name] && own[name] != defaults[name] {
			logger.Warn(`ignoring a flag that differs from the cluster's setting; change that with "parley cluster set"`,
				"flag", "--"+name, "value", own[name], "cluster", cluster[name])
		}
	}
}
