package config

import (
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/spf13/pflag"
)

func testFlags() *pflag.FlagSet {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, name := range []string{FileFlag, "data", "listen", "jwks-url"} {
		f.String(name, "", "")
	}
	f.Bool("dev", false, "")
	f.Int("heads", 4, "")
	f.Duration("seal-after", 0, "")
	f.StringSlice("origin", nil, "")
	return f
}

// load applies args and a file p.yaml with the given text. It returns the flags that were set.
func load(t *testing.T, text string, args ...string) (string, Sources, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("p.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	flags, schema := testFlags(), testFlags()
	schema.Int("sessions", 0, "") // belongs to another command
	if err := flags.Parse(append([]string{"--config=p.yaml"}, args...)); err != nil {
		t.Fatal(err)
	}
	sources, err := Load(flags, schema)
	var values []string
	flags.Visit(func(f *pflag.Flag) {
		if f.Name != FileFlag {
			values = append(values, f.Name+"="+f.Value.String())
		}
	})
	return strings.Join(values, " "), sources, err
}

func TestPrecedence(t *testing.T) {
	t.Setenv("PARLEY_DATA", "env")
	t.Setenv("PARLEY_LISTEN", "env")
	t.Setenv("PARLEY_ORIGIN", "a, b\r")
	t.Setenv("PARLEY_HEADS", "")
	got, sources, err := load(t, "data: file\nlisten: file\norigin: [c]\nheads: 7\ndev: true\n", "--data=flag", "--dev=false")
	if want := "data=flag dev=false heads=7 listen=env origin=[a,b]"; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	cause := errors.New("--heads, --listen, --data and --heads conflict")
	err = sources.Explain(cause)
	if want := cause.Error() + " (heads is set by p.yaml:4; listen is set by PARLEY_LISTEN)"; err.Error() != want || !errors.Is(err, cause) {
		t.Errorf("got %q, want %q", err, want)
	}
}

func encodeUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestFileForms(t *testing.T) {
	const text, values = "# Zürich\ndata: é # here\norigin:\n  - a\n  - '*'\n", "data=é origin=[a,*]"
	for _, c := range [][2]string{
		{text, values},
		{"\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), values},
		{encodeUTF16(text, binary.LittleEndian), values},
		{encodeUTF16(text, binary.BigEndian), values},
		{"---\n" + text + "---\n", values},
		{"", ""},
		{"\ufeff# only a comment", ""},
		{"origin:\n#  - a\n", ""},
		{"sessions: 5", ""},
		{"origin: a, b", "origin=[a,b]"},
		{"dev: false", "dev=false"},
		{"dev: Off", "dev=false"},
		{"dev: yes", "dev=true"},
		{"heads: 010", "heads=10"},
		{"heads: 1_000", "heads=1000"},
		{"data: no", "data=no"},
		{"seal-after: 30d", "seal-after=720h0m0s"},
		{"data: 8080\nlisten: 8080", "data=8080 listen=127.0.0.1:8080"},
		{"data: &d x\nlisten: *d", "data=x listen=x"},
	} {
		if got, _, err := load(t, c[0]); got != c[1] || err != nil {
			t.Errorf("%q: got %q, %v; want %q", c[0], got, err, c[1])
		}
	}
}

func TestFileErrors(t *testing.T) {
	for _, c := range [][2]string{
		{"dev: true\nlisen: x", `p.yaml:2: unknown key "lisen"; the nearest valid key is "listen"`},
		{"SEAL_AFTER: 1h", `nearest valid key is "seal-after"`},
		{"data-dir: x", `nearest valid key is "data"`},
		{"jwks:\n  url: x", `nearest valid key is "jwks-url"`},
		{"heads: 2\n\nheads: 3", `p.yaml:3: duplicate key "heads", first set on line 1`},
		{"heads: many", `p.yaml:1: invalid value "many" for heads: expected a whole number`},
		{"sessions: many", `p.yaml:1: invalid value "many" for sessions`},
		{"dev: maybe\nseal-after: 30 days", `p.yaml:2: invalid value "30 days" for seal-after: expected a duration`},
		{"data:", "p.yaml:1: data has no value"},
		{"data: [a]", "p.yaml:1: invalid value for data: expected a single value"},
		{"origin:\n - a\n - b: c", "p.yaml:3: invalid value for origin"},
		{"config: other.yaml", "p.yaml:1: a config file cannot include"},
		{"dev=true", `p.yaml:1: expected "key: value"`},
		{"dev: true\n---\ndata: x", "p.yaml:3: found a second YAML document"},
		{"origin: *", "p.yaml:1: invalid YAML"},
		{"# top\ndev: true\ndata: x\n- a\nheads: 3\n", "p.yaml:4: invalid YAML"},
		{"dev: true\ndata: x\norigin: [a\nheads: 3\n", "p.yaml:3: invalid YAML"},
		{"dev: true\ndata: Z\xfcrich\nheads: 3\n", "p.yaml:2: invalid YAML"},
		{strings.Repeat("#", fileSizeMax+1), "p.yaml is larger than 1 MiB"},
	} {
		// An overridden value is still checked.
		if _, _, err := load(t, c[0], "--heads=2"); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.50q: got %v, want %q", c[0], err, c[1])
		}
	}
	if _, _, err := load(t, "", "--config=missing.yaml"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing file: got %v", err)
	}
}

func TestVariables(t *testing.T) {
	for _, name := range []string{"PARLEY_PORT_80_TCP_ADDR", "PARLEY_SERVICE_HOST", "PARLEY_DATA_DIR", "PARLEY_LISEN", "PARLEY_DATA"} {
		t.Setenv(name, "x")
	}
	t.Setenv("PARLEY_PORT", "tcp://10.0.0.1:80")
	if got, _, err := load(t, ""); got != "data=x" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	got := Unknown(testFlags())
	for variable, want := range map[string]string{
		"PARLEY_LISEN": "PARLEY_LISTEN", "PARLEY_DATA_DIR": "PARLEY_DATA",
		"PARLEY_DATA": "", "PARLEY_PORT": "", "PARLEY_PORT_80_TCP_ADDR": "", "PARLEY_SERVICE_HOST": "",
	} {
		if got[variable] != want {
			t.Errorf("the nearest name to %s is %q, want %q", variable, got[variable], want)
		}
	}
	t.Setenv("PARLEY_HEADS", "x")
	if _, _, err := load(t, ""); err == nil || !strings.HasPrefix(err.Error(), `PARLEY_HEADS: invalid value "x"`) {
		t.Errorf("got %v", err)
	}
}
