package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/wal"
)

// logOfThree is a data folder whose log holds three records, in two frames.
func logOfThree(t *testing.T) (dir, file string) {
	t.Helper()
	dir = t.TempDir()
	l, err := wal.Open(vfs.Default, filepath.Join(dir, "wal"), wal.Options{FileSize: 64 << 10, SealAfter: -1})
	if err != nil {
		t.Fatal(err)
	}
	record := func(index uint64, body string) wal.Record {
		return wal.Record{Body: engine.AppendRecord(nil, &engine.Command{
			Partition: 7, Kind: 3, Version: 2, Index: index, Time: 1_700_000_000_000_001, Body: []byte(body),
		})}
	}
	for _, records := range [][]wal.Record{{record(1, "one"), record(2, "two")}, {record(3, "three")}} {
		if _, err := l.AppendWait(t.Context(), records...); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return dir, filepath.Join(dir, "wal", "000000000001.wal")
}

// runWAL runs `parley wal` and returns what it printed.
func runWAL(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	c := walCommand()
	c.SilenceErrors, c.SilenceUsage = true, true
	c.SetOut(&out)
	c.SetArgs(args)
	err := c.Execute()
	return out.String(), err
}

// A dump shows each record with its header, from where and as far as it is
// asked for.
func TestWALDump(t *testing.T) {
	dir, _ := logOfThree(t)
	out, err := runWAL(t, "dump", dir)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	if err != nil || len(lines) != 5 || lines[0] != "file 1" {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, want := range []string{"1 20 7 3 2 1", "2 20 7 3 2 2", "3 22 7 3 2 3"} {
		if got := strings.Join(strings.Fields(lines[2+i]), " "); got != want+" 2023-11-14T22:13:20.000001Z" {
			t.Errorf("line %d: %s", i, got)
		}
	}
	out, err = runWAL(t, "dump", "--from", "2", "--limit", "1", "--hex", filepath.Join(dir, "wal"))
	if err != nil || strings.Count(out, "2023-") != 1 || !strings.Contains(out, "|.two|") || strings.Contains(out, "one|") {
		t.Errorf("%v\n%s", err, out)
	}
}

// Every command in the format pages has its name in a dump.
func TestWALDumpNamesCommands(t *testing.T) {
	var pages []byte
	for _, name := range []string{
		"chat.md", "rules.md", "keys.md", "encryption.md", "streaming.md", "deletion.md", "fields.md", "audit.md",
		"annotations.md", "threads.md", "holds.md",
	} {
		b, err := os.ReadFile("../../docs/internals/format/" + name)
		if err != nil {
			t.Fatal(err)
		}
		kinds, _, _ := bytes.Cut(b, []byte("Bodies, in field order")) // other numbered tables follow
		pages = append(pages, kinds...)
	}
	dir := t.TempDir()
	l, err := wal.Open(vfs.Default, dir, wal.Options{FileSize: 64 << 10, SealAfter: -1})
	if err != nil {
		t.Fatal(err)
	}
	var records []wal.Record
	for i := range 255 {
		records = append(records, wal.Record{Body: engine.AppendRecord(nil, &engine.Command{Kind: uint8(i + 1), Version: 1, Index: uint64(i + 1)})})
	}
	_, err = l.AppendWait(t.Context(), records...)
	if err := errors.Join(err, l.Close()); err != nil {
		t.Fatal(err)
	}
	out, err := runWAL(t, "dump", dir)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	if err != nil || len(lines) != 2+len(records) {
		t.Fatalf("%v\n%s", err, out)
	}
	documented := regexp.MustCompile(`(?m)^(?:\| (\d+) \| |(\d{2,3}) {1,2})([a-z-]+)(?: \| [A-Z]| +[a-z ]+ \((?:\d+|text)\))`).FindAllSubmatch(pages, -1)
	kinds := map[string]bool{} // a page that extends a command lists it again
	for _, m := range documented {
		kinds[string(m[1])+string(m[2])] = true
	}
	if named := strings.Count(out, "Z  "); len(kinds) != named-1 { // rules is in no table
		t.Fatalf("the format pages list %d commands, the dump knows %d", len(kinds)+1, named)
	}
	for _, m := range documented {
		if kind, _ := strconv.Atoi(string(m[1]) + string(m[2])); !strings.HasSuffix(lines[1+kind], "Z  "+string(m[3])) {
			t.Errorf("kind %d is not named %s: %s", kind, m[3], lines[1+kind])
		}
	}
	if !strings.HasSuffix(lines[1+31], "Z  rules") {
		t.Errorf("kind 31 is not named rules: %s", lines[1+31])
	}
}

func TestWALDumpOmitsPushAddresses(t *testing.T) {
	body := strings.Repeat("u", 16) + strings.Repeat("d", 16) + strings.Repeat("S", 100)
	var out bytes.Buffer
	d := walDump{hex: true, out: &out}
	err := d.record(1, engine.AppendRecord(nil, &engine.Command{Kind: 41, Version: 1, Index: 1, Body: []byte(body)}))
	if got := out.String(); err != nil || strings.Contains(got, "S") || strings.Contains(got, "53 53") ||
		!strings.Contains(got, "set-push") || !strings.Contains(got, "dddd") || !strings.Contains(got, "100 bytes") {
		t.Errorf("%v\n%s", err, got)
	}
}

// A sound log is told file by file; so is one with a torn end.
func TestWALVerify(t *testing.T) {
	dir, file := logOfThree(t)
	out, err := runWAL(t, "verify", dir)
	if err != nil || !strings.Contains(out, "closed cleanly") || !strings.HasSuffix(out, "next record 4\nsound\n") {
		t.Fatalf("%v\n%s", err, out)
	}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	clear(b[2*512:])
	copy(b[2*512:], b[512:512+40]) // the beginning of a frame
	copy(b[len(b)-512:], b[:512])
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := runWAL(t, "verify", dir); !errors.Is(err, wal.ErrShort) {
		t.Errorf("a torn frame that the end mark covers: %v", err)
	}
	if err := os.Remove(dir + "/wal/END"); err != nil {
		t.Fatal(err)
	}
	out, err = runWAL(t, "verify", dir)
	if err != nil || !strings.Contains(out, "torn at 1024") || !strings.Contains(out, "acknowledged messages may be affected") || !strings.HasSuffix(out, "next record 3\nsound\n") {
		t.Errorf("%v\n%s", err, out)
	}
}

// Damage is told by file, offset and what to do, and fails both commands.
func TestWALDamage(t *testing.T) {
	dir, file := logOfThree(t)
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b[512+40] ^= 1
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"dump", "verify"} {
		_, err := runWAL(t, command, dir)
		if !errors.Is(err, wal.ErrCorrupt) || !strings.Contains(err.Error(), "000000000001.wal:512") || !strings.Contains(err.Error(), "backup") {
			t.Errorf("%s: %v", command, err)
		}
	}
}

// A record that the engine cannot have written is told by its place.
func TestWALVerifyForeignRecord(t *testing.T) {
	dir := t.TempDir()
	l, err := wal.Open(vfs.Default, dir, wal.Options{FileSize: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.AppendWait(t.Context(), wal.Record{Body: []byte("short")}); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := runWAL(t, "verify", dir); !errors.Is(err, engine.ErrCorrupt) || !strings.Contains(err.Error(), "record 1 in file 1 at 544") {
		t.Errorf("%v", err)
	}
	if out, err := runWAL(t, "dump", dir); err != nil || !strings.Contains(out, "not an engine record") {
		t.Errorf("%v\n%s", err, out)
	}
}

// Wrong calls and folders without a log have the exit codes of every command.
func TestWALExitCodes(t *testing.T) {
	dir, _ := logOfThree(t)
	for _, c := range []struct {
		want int
		args []string
	}{
		{0, []string{"wal", "verify", dir}},
		{1, []string{"wal", "verify", t.TempDir()}},
		{1, []string{"wal", "dump", filepath.Join(dir, "nowhere")}},
		{2, []string{"wal", "verify"}},
		{2, []string{"wal", "dump", "--limit", "-1", dir}},
		{2, []string{"wal", "mend", dir}},
	} {
		if got := run(c.args); got != c.want {
			t.Errorf("parley %s: exit code %d, want %d", strings.Join(c.args, " "), got, c.want)
		}
	}
}
