package config

import (
	"os"
	"strings"
	"testing"
)

func TestFileFromVariable(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("env:a file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KEY", `{"k": "hush"}`)
	for _, path := range []string{"env:KEY", "env:a file", "missing.json", "{name}.json"} {
		if got, err := expandFile(path); got != path || err != nil {
			t.Errorf("%q: got %q, %v", path, got, err)
		}
	}
	for text, want := range map[string]string{
		"env:UNSET_KEY":  "UNSET_KEY is not set",
		"env:whsec_hush": "not by its value",
		"$hush":          "write env:NAME",
		"env:":           "not by its value",
		"env:${KEY}":     "not by its value",
		"${KEY}":         "write env:NAME",
		`{"k": "$hush"}`: "write env:NAME",
		"hush\nhush":     "write env:NAME",

		"-----BEGIN PRIVATE KEY----- hush": "write env:NAME",
	} {
		if _, err := expandFile(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestPortCountsOnRequest(t *testing.T) {
	t.Setenv("PORT", "10000")
	for text, want := range map[string]string{
		"": "", "listen: 0.0.0.0:${PORT}": "listen=0.0.0.0:10000", "listen: $PORT": "listen=127.0.0.1:10000",
	} {
		if got, _, err := load(t, text); got != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
	t.Setenv("PORT", "")
	if _, _, err := load(t, "listen: 0.0.0.0:${PORT}"); err == nil || !strings.Contains(err.Error(), "PORT is not set") {
		t.Errorf("without the variable: got %v", err)
	}
}
