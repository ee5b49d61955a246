package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/base/config"
)

func TestEmptyFiltersAreRefused(t *testing.T) {
	for name, needs := range map[string]string{
		"webhook-types": "webhook-url: http://127.0.0.1:1/\n",
		"kafka-types":   "kafka-brokers: 127.0.0.1:1\n",
	} {
		for _, args := range [][]string{
			{"--config", writeConfig(t, needs+name+":\n#  - a\n")},
			{"--config", writeConfig(t, needs+name+": []\n")},
			{"--config", writeConfig(t, needs+name+`: ""`)},
			{"--config", writeConfig(t, needs), "--" + name, ""},
		} {
			_, err := execute(append([]string{"serve", "--check"}, args...)...)
			if !errors.Is(err, errUsage) || !strings.Contains(err.Error(), "--"+name+" is empty") {
				t.Errorf("%s with %q: %v", name, args, err)
			}
		}
	}
	if _, err := execute("admin", "events", "--key", "x", "--url", "http://127.0.0.1:1", "--types", ""); !errors.Is(err, errUsage) {
		t.Errorf("admin events with empty types: %v", err)
	}
}

func TestHarmlessEmptyFiltersAreAccepted(t *testing.T) {
	t.Setenv("PARLEY_KAFKA_TYPES", "")
	cmd := serveCommand()
	text := "webhook-types: []\nkafka-brokers: 127.0.0.1:1\norigin:\n"
	if err := cmd.ParseFlags([]string{"--config", writeConfig(t, text)}); err != nil {
		t.Fatal(err)
	}
	sources, err := config.Load(cmd.Flags(), configSchema(cmd))
	if err := errors.Join(err, checkFilters(cmd.Flags(), sources)); err != nil {
		t.Error(err)
	}
}
