package wordlist

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/text/encoding/unicode"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listOf(lines string) *List { return newList(strings.Split(lines, "\n")) }

func TestMatches(t *testing.T) {
	l := listOf("thorp\nCasino\nfree  money\nvery free lunch\nscheiße\n赌场\nカジノ\nพนัน\nकम\n🖕\n")
	for _, text := range []string{
		"casino", "a CASINO!", "_casino_", "cásíno", "ｃａｓｉｎｏ", "ca\u200bsi\u00adno", "ca\U000e0100sino", "very free\n money", "SCHEISSE",
		"去赌场吧", "去casino吧", "スーパーcasino", "ｶｼﾞﾉへ", "เล่นพนันกัน", "कम है", "a🖕b", "free **money**", "casino™",
		"ca`si`no", "ca**si**no", "c&#97;sino", "[cas](https://example.com)ino", "free `money`",
	} {
		if !l.Matches(text) {
			t.Errorf("%q passes", text)
		}
	}
	for _, text := range []string{"", " ", "Scunthorpe", "casinos", "occasino", "casino7", "free", "carefree money", "赌", "कमी"} {
		if l.Matches(text) {
			t.Errorf("%q matches", text)
		}
	}
}

func TestOnlyTheListedWordsMatch(t *testing.T) {
	for _, c := range []struct{ list, blocked, passed string }{
		{"chó", "chó|CHÓ|cho\u0301", "cho|chờ|chớ|chò"},
		{"ano", "ANO|áno|a\u0336n\u0336o\u0336|𝐚𝐧𝐨", "Feliz año nuevo|AÑO|an\u0303o"},
		{"péter", "Péter", "Bonjour Peter"},
		{"hora\nschwul\nhore\nlaska\nkuk", "HORA", "höra|schwül|høre|łaska|kůk"},
		{"dit\ncu\nlon", "cu", "đit|củ|cụ|lớn"},
		{"sik\ngöt\namcık", "SİK|GÖT|AMCIK", "sık sık|şık|I got it"},
		{"ass\nmaße", "MASSE|Maße", "er aß|Masse"},
		{"μαλάκα\nβλακας", "Μαλάκα|ΜΑΛΑΚΑ|ΜΑΛΆΚΑ|βλάκας|ΒΛΑΚΑΣ", "μαλακά"},
		{"мои\nграти\nіх\nеж", "МОИ|ёж", "мой|ґрати|їх"},
		{"バカ", "ﾊﾞｶ|おバカ", "来たばかり|ハカ"},
		{"كَلْب\nאִמָּא", "كلب|کلب|كـلب|אמא", "قلب"},
		{"s***\nspam", "spam", "it's"},
		{"큐", "큐", "ㅋㅠ"},
		{"casino\nallow: Casino Royale", "casino|Casino Royale casino|casino royales", "CASINO ROYALE!|see *Casino* Royale"},
		{"cu\nAllow:cú", "cu|cù|cú cu", "Cú"},
		{"chó\nallow: cho", "chó", "cho"},
		{"性\nallow: 性能\nallow: 可能性", "性|性能性", "性能的可能性"},
		{"b c\nallow: a b\nallow: c d", "a b c d", "a b"},
	} {
		l := listOf(c.list)
		for want, texts := range map[bool]string{true: c.blocked, false: c.passed} {
			for text := range strings.SplitSeq(texts, "|") {
				if l.Matches(text) != want {
					t.Errorf("%q in %q: want %v", c.list, text, want)
				}
			}
		}
	}
}

func FuzzMatchesLikeASubstringSearch(f *testing.F) {
	f.Add("a b c d\nb c", "a b c e")
	f.Add("一一二\n一二三四\n三", "一二三五")
	f.Add("一一二", "一一一二")
	f.Add("a b\n\n", "a a c b")
	f.Fuzz(func(t *testing.T, list, text string) {
		l, want := &List{allowed: compile(nil)}, false
		var entries [][]rune
		for line := range strings.Lines(list) {
			entries = append(entries, forms(line)...)
		}
		for _, spell := range []spelling{lowerCase, unaccented, asWritten} {
			all := symbols(text)
			for i := range all {
				all[i] = spell(all[i])
				for _, entry := range entries {
					want = want || slices.Equal(all[max(0, i+1-len(entry)):i+1], entry)
				}
			}
		}
		l.blocked = compile(entries)
		if l.contains(text) != want {
			t.Errorf("%q in %q: want %v", list, text, want)
		}
	})
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	path := filepath.Join(t.TempDir(), "words.txt")
	open := func(text string) (*File, error) {
		check(t, os.WriteFile(path, []byte(text), 0o600))
		return Open(path, slog.New(slog.DiscardHandler))
	}
	utf16 := func(order unicode.Endianness, mark unicode.BOMPolicy) string {
		text, err := unicode.UTF16(order, mark).NewEncoder().String("spam\r\ncafé\r\n")
		check(t, err)
		return text
	}
	for _, text := range []string{
		"spam\ncafé", "\ufeffspam\r\ncafé\r\n", "spam\rcafé\r", "\n \n spam\t\n\u200b\n\ncafe\u0301\u00a0\n\n", "spam\n\ufeffcafé\x1a",
		utf16(unicode.LittleEndian, unicode.UseBOM), utf16(unicode.BigEndian, unicode.UseBOM),
	} {
		f, err := open(text)
		check(t, err)
		if l := f.List(); !l.Matches("spam") || !l.Matches("café") || l.Matches("other text") {
			t.Errorf("%q is misread", text)
		}
	}
	for text, cause := range map[string]string{
		"spam\r\ncaf\xe9": "line 2", utf16(unicode.LittleEndian, unicode.IgnoreBOM): "byte order mark", strings.Repeat("a\n", sizeMax): "limit",
		"spam\ncaf*": "wildcards",
	} {
		if _, err := open(text); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%.20q: got %v, want an error with %q", text, err, cause)
		}
	}
}

func TestReloadKeepsTheLastValidList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "words.txt")
		write := func(text string) error { return os.WriteFile(path, []byte(text), 0o600) }
		check(t, write("one"))
		var log strings.Builder
		f, err := Open(path, slog.New(slog.NewTextHandler(&log, nil)))
		check(t, err)
		after := func(change error, want string) {
			t.Helper()
			check(t, change)
			time.Sleep(checkEvery)
			if l := f.List(); !l.Matches(want) || l.Matches("one") {
				t.Errorf("the list is not %q", want)
			}
		}
		after(write("three"), "three")
		after(write("\xff"), "three")
		after(write("# new\n\\bone\\b"), "three")
		after(os.Remove(path), "three")
		after(nil, "three")
		after(write("four"), "four")
		if strings.Count(log.String(), "WARN") != 3 || !strings.Contains(log.String(), "line 2") {
			t.Errorf("want three warnings:\n%s", &log)
		}
	})
}
