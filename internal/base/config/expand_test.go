package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestExpansion(t *testing.T) {
	t.Setenv("HOME", "/home/ann")
	t.Setenv("CHAT_DIR", "/srv/chat")
	t.Setenv("PORT", "81")
	t.Setenv("UNSET", "")
	for _, c := range []struct{ file, variable, value, want, failure string }{
		{file: "data: ~/chat", want: "data=/home/ann/chat"},
		{file: "data: ${CHAT_DIR}/a", want: "data=/srv/chat/a"},
		{file: "data: $CHAT_DIR", want: "data=/srv/chat"},
		{file: "data: /a/$(PORT)", want: "data=/a/81"},
		{file: "data: ./~/c$d", want: "data=./~/c$d"},
		{file: "jwks-url: https://h/?a=$PORT&b=${PORT}&c=${", want: "jwks-url=https://h/?a=$PORT&b=${PORT}&c=${"},
		{variable: "PARLEY_JWKS_URL", value: "https://h/?a=${UNSET}", want: "jwks-url=https://h/?a=${UNSET}"},
		{file: "heads: ${PORT}", failure: "expected a whole number"},
		{file: "data: ${UNSET}", variable: "PARLEY_DATA", value: "x", want: "data=x"},
		{variable: "PARLEY_DATA", value: `"~/my chat"`, want: "data=/home/ann/my chat"},
		{variable: "PARLEY_DATA", value: `""`},
		{variable: "PARLEY_DEV", value: `'true'`, want: "dev=true"},
		{variable: "PARLEY_ORIGIN", value: `"a,b"`, want: "origin=[a,b]"},
		{variable: "PARLEY_ORIGIN", value: `'a', 'b'`, want: "origin=[a,b]"},
		{file: "data: ${UNSET}/chat", failure: "p.yaml:1: invalid value for data: the environment variable UNSET is not set"},
		{file: "data: ${UNSET:-data}", failure: "write a variable as ${NAME}"},
		{file: "data: ~", failure: "null in YAML"},
		{file: "data: ~bob/chat", failure: "cannot start with"},
		{file: "data: “/srv/chat”", failure: "cannot start with"},
		{variable: "PARLEY_DATA", value: `"/srv/chat" # the disk`, failure: "PARLEY_DATA: invalid value for data"},
	} {
		t.Run("", func(t *testing.T) {
			if c.variable != "" {
				t.Setenv(c.variable, c.value)
			}
			got, _, err := load(t, c.file)
			if got != c.want || (err != nil) != (c.failure != "") || (err != nil && !strings.Contains(err.Error(), c.failure)) {
				t.Errorf("%+v: got %q, %v", c, got, err)
			}
		})
	}
}

func TestValuesOfEarlierReleasesKeepTheirMeaning(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "$HOME")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PARLEY_DATA", "file://"+dir)
	t.Setenv("PARLEY_REGION", `"eu"`)
	t.Setenv("PARLEY_JWKS_URL", "https://h/${HOME}")
	flags := testFlags()
	region := flags.String("region", "", "")
	if _, err := Load(flags, testFlags()); err != nil {
		t.Fatal(err)
	}
	if data, _ := flags.GetString("data"); data != "file://"+dir || *region != `"eu"` {
		t.Errorf("got the location %s and the region %s", data, *region)
	}
	if got := LiteralValues(flags); !slices.Equal(got, []string{"jwks-url", "region"}) || len(LiteralPaths(flags)) != 1 {
		t.Errorf("warnings for %v and %d paths", got, len(LiteralPaths(flags)))
	}
}
