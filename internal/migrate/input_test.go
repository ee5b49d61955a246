package migrate_test

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/unicode/norm"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/testenv"
)

// convert returns an export in the directory format. Only Slack gets the user map.
func convert(t *testing.T, format, path, users string) (*export.Report, tree, error) {
	o := migrate.Options{Format: format, Paths: []string{path}, Convert: t.TempDir(), FileHosts: []string{"none"}}
	if format == "slack" {
		o.UserMap = tree{"users.csv": users}.write(t) + "/users.csv"
	}
	report, err := run(t, o)
	files, dir := tree{}, os.DirFS(o.Convert)
	check(t, fs.WalkDir(dir, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[name] = string(admin.Must(fs.ReadFile(dir, name)))
		}
		return err
	}))
	return report, files, err
}

func (files tree) with(name, content string) tree {
	out := maps.Clone(files)
	out[name] = content
	return out
}

func (files tree) each(change func(name, content string) (string, string)) tree {
	out := tree{}
	for name, content := range files {
		name, content = change(name, content)
		out[name] = content
	}
	return out
}

func (files tree) zipped(t *testing.T) string {
	var out strings.Builder
	z := zip.NewWriter(&out)
	for name, content := range files {
		admin.Must(io.WriteString(admin.Must(z.CreateHeader(&zip.FileHeader{Name: name, NonUTF8: true, Method: zip.Deflate})), content))
	}
	check(t, z.Close())
	return out.String()
}

func zipFile(t *testing.T, content string) string { return tree{"e.zip": content}.write(t) + "/e.zip" }

func utf16(text string) string {
	return admin.Must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text))
}

func TestReadersAndRepackedExports(t *testing.T) {
	for format, files := range samples {
		t.Run(format, func(t *testing.T) {
			report, want, err := convert(t, format, files.write(t), userMap)
			check(t, err)
			all := fmt.Sprint(want, report)
			contains(t, all, expected[format]...)
			if regexp.MustCompile("SECRET|HIDDEN").MatchString(all) {
				t.Errorf("a token or a hidden message was kept:\n%s", all)
			}
			mac := files.each(func(name, content string) (string, string) { return "My export/" + norm.NFD.String(name), content }).
				with("__MACOSX/My export/._users.json", "\x00\x05").with("My export/.DS_Store", "\x00")
			windows := files.each(func(name, content string) (string, string) {
				name = admin.Must(charmap.CodePage437.NewEncoder().String(`export\` + strings.ReplaceAll(name, "/", `\`)))
				return name, "\ufeff" + strings.ReplaceAll(content, "\n", "\r\n")
			})
			for name, path := range map[string]string{
				"zip": zipFile(t, files.zipped(t)), "macOS": zipFile(t, mac.zipped(t)), "macOS, unpacked": mac.write(t),
				"Windows": zipFile(t, windows.zipped(t)),
				"UTF-16":  files.each(func(name, content string) (string, string) { return name, utf16(content) }).write(t),
			} {
				if _, got, err := convert(t, format, path, userMap); err != nil || !maps.Equal(got, want) {
					t.Errorf("%s: %v, %v", name, got, err)
				}
			}
			if _, got, err := convert(t, "parley", want.write(t), ""); err != nil || got["messages/1.jsonl"] != want["messages/1.jsonl"] {
				t.Errorf("converted again: %v, %v", got, err)
			}
		})
	}
}

func TestUserMapFromASpreadsheet(t *testing.T) {
	dir := samples["slack"].write(t)
	_, want, err := convert(t, "slack", dir, userMap)
	check(t, err)
	for _, users := range []string{
		"\ufeffSlack ID;Login\r\nU1;ann\r\n;\r\nU2;bö\r\n", "sep=;\n\"U1\";\"ann\";;\n U2 ; bö\u00a0;;", "U1,ann\rU2,bö\r",
		utf16("U1\tann\r\nU2\tbö\r\n"), "Our people,,\n\nSubject,Name,Source\nann,\"Ito, Ann\",U1\nbö,,BO@example.com\nTotal,2,\n",
	} {
		if _, got, err := convert(t, "slack", dir, users); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: %v, %v", users, got, err)
		}
	}
	for users, problem := range map[string]string{
		"U1,ann":               `users.json: line 3: the user "U2" ("Bö") has no subject`,
		"U1,ann\nU2,ann":       `users.csv: line 2: the users "U1" and "U2" both map`,
		"U1,ann\nU2,1.2E+17":   "a spreadsheet seems to have made",
		"U1,ann\nU2,b\xf6":     "not UTF-8",
		"U1,ann\nU2,b\nU2,c":   "also has a row",
		"U1,Ann,ann\nU2,Bo,bo": "more than two columns",
		"PK\x03\x04":           "save the sheet as CSV",
	} {
		_, _, err := convert(t, "slack", dir, users)
		contains(t, fmt.Sprint(err), problem)
	}
}

func TestBadExportsAreNamed(t *testing.T) {
	refuses := func(format, path string, parts ...string) {
		t.Helper()
		_, written, err := convert(t, format, path, userMap)
		contains(t, fmt.Sprint(err), parts...)
		if len(written) > 0 || strings.Contains(fmt.Sprint(err), "SECRET") {
			t.Errorf("%v, after writing %v", err, written)
		}
	}
	for format, files := range samples {
		for name, content := range files {
			refuses(format, files.with(name, content[:len(content)-1]).write(t), name+": line ", "truncated")
		}
		for other := range samples {
			if other != format {
				refuses(other, zipFile(t, files.zipped(t)), "e.zip", "--from")
			}
		}
	}
	refuses("slack", zipFile(t, samples["slack"].zipped(t)[:500]), "e.zip", "truncated")
	if testenv.Long() {
		refuses("slack", zipFile(t, tree{"users.json": strings.Repeat(" ", 80<<20)}.zipped(t)), "expands to more than 64 MiB")
	}
	contains(t, fmt.Sprint(convert(t, "parley", samples["parley"].with("all/é.jsonl", "").write(t), "")), "is empty; check")
	refuses("parley", samples["parley"].with("all/é.jsonl", `{"from":1,"at":"2999-01-01T00:00:00Z","text":"a"}`).write(t), "in the future")
	refuses("slack", samples["slack"].with("caf├⌐/2024-01-01.json", "[]").write(t), "caf├⌐", "as Slack made it")
	refuses("slack", samples["slack"].with("users.json", utf16("[]")[2:]).write(t), "users.json", "save the file as UTF-8")
	refuses("stream", t.TempDir(), "contains no users or conversations")
	for conversation, problem := range map[string]string{
		`{"id":1,"members":[3]}`:                                                  `the user "3"`,
		`{"id":1,"members":[],"messages":"../m.jsonl"}`:                           "inside the directory",
		`{"id":1,"members":[{"user":1,"history_form":1700000000}]}`:               "history_form",
		`{"id":1,"members":[{"user":1,"history_from":1700000000}],"kind":"room"}`: "which a room cannot do",
	} {
		refuses("parley", samples["parley"].with("conversations.jsonl", conversation).write(t), "conversations.jsonl: line 1", problem)
	}
}
