package apitest

import (
	"bytes"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/parleychat/parley/internal/test/testenv"
)

// humanText has the fields that people write, with their limits in characters. A message's
// text has a limit in bytes, within which this many characters fit.
var humanText = map[string]int{"name": 100, "title": 200, "description": 2000, "reason": 1000, "text": 2500}

// texts returns the values for a string field with a limit, in characters or bytes.
func texts(t *testing.T, field string, limit int) []string {
	out := []string{
		"", " ", "x", "Zoë O'Brien-Núñez", "สมชาย ใจดี", "محمد عبد الله", "山田 太郎", "श्रीनिवास", "İıẞ",
		"a\x00b", "\x01\x1b[31m\x7f\u0085", "line\r\nbreak\t\u2028", "\u202eevil\u202c\u2066\u200f", "\ufeff\u200d\ufffd\uffff\U0010ffff",
		"Z" + strings.Repeat("\u0301\u0316", 20), `"\<script>&'%s{{`, "../a/%2F?#;=", "null", "-1", longestEmoji,
		"\xff\xfe", "\xed\xa0\xbd", // not UTF-8
		strings.Repeat("a", 254), strings.Repeat("a", 255), strings.Repeat("a", 256), strings.Repeat("a", 5000),
		strings.Repeat("a", limit+1), strings.Repeat("𠮷", limit+1),
	}
	for _, letter := range []string{"a", "ж", "ก", "𠮷", "\x01"} {
		out = append(out, strings.Repeat(letter, limit))
	}
	if humanText[field] == 0 {
		return out
	}
	run := ""
	for _, e := range emoji(t) {
		if utf8.RuneCountInString(run+e) > limit {
			out, run = append(out, run), ""
		}
		run += e
	}
	return append(out, run)
}

// mustAccept reports whether the server has to accept and keep a text in a field.
func mustAccept(field, text string) bool {
	return utf8.ValidString(text) && strings.TrimSpace(text) != "" && utf8.RuneCountInString(text) <= humanText[field]
}

var (
	unsignedValues = []uint64{0, 1, 2, 3, 200, 3600, 1<<31 - 1, 1<<32 - 1, 1<<40 - 1, 1 << 40, 1<<53 + 1, 1<<63 - 1, 1 << 63, math.MaxUint64}

	// Times are in microseconds. These include the ends of the years 1 and 9999.
	signedValues = []int64{
		math.MinInt64, -62135596800000001, -1, 0, 1, 4102444800000000, math.MaxInt64 / 1000, math.MaxInt64/1000 + 1,
		253402300799999999, 253402300800000000, math.MaxInt64,
	}

	dates = []string{
		"0000-01-01T00:00:00Z", "0001-01-01T00:00:00Z", "0001-01-01T00:00:00+14:00", "0001-01-01T00:00:01Z", "1969-12-31T23:59:59Z",
		"1970-01-01T00:00:00Z", "2016-12-31T23:59:60Z", "2100-02-28T12:00:00.123456789+05:45", "2263-01-01T00:00:00Z",
		"9999-12-31T23:59:59.999999999Z", "9999-12-31T23:59:59-12:00", "10000-01-01T00:00:00Z", "2100-01-01", "",
	}

	metadataValues = []string{
		`{}`, `{"order":12345678901234567890123,"a":1.10,"a":null}`, `{"x":1e999}`, "{\n\t\"ก\" : \"<\u2028>\\u0000\"\n}", `{"half":"\ud83d"}`,
		"{\"x\":\"\xff\"}", `[]`, `null`, `"text"`, `{"open":`, nested(16), nested(17),
		`{"x":"` + strings.Repeat("<", 2040) + `"}`, `{"x":"` + strings.Repeat("<", 2041) + `"}`,
	}

	byteValues = [][]byte{
		nil, {0}, {0xff, 0xfe}, make([]byte, 15), make([]byte, 16), bytes.Repeat([]byte{0xff}, 16), bytes.Repeat([]byte{0xff}, 18),
		bytes.Repeat([]byte{0xff}, 24), bytes.Repeat([]byte{0xff}, 32), make([]byte, 60<<10), make([]byte, 60<<10+1),
	}

	listLengths = []int{0, 2, 11, 51, 1000, 1025}
)

func nested(depth int) string {
	return strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth)
}

// longestEmoji has 35 bytes: a kiss with two skin tones.
const longestEmoji = "👩🏻\u200d❤\ufe0f\u200d💋\u200d👨🏿"

// emojiFile is Unicode's list, as Debian's unicode-data package installs it.
const emojiFile = "/usr/share/unicode/emoji/emoji-test.txt"

// emoji returns one emoji of each form, or in the long form all that Unicode recommends (RGI).
func emoji(t *testing.T) []string {
	t.Helper()
	out := []string{
		longestEmoji, "👍", "👍🏽", "❤\ufe0f", "1\ufe0f\u20e3", "🇹🇭", "🏳\ufe0f\u200d🌈", "👨\u200d👩\u200d👧\u200d👦",
		"🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f", "🚶🏿\u200d♀\ufe0f\u200d➡\ufe0f",
	}
	if !testenv.Long() {
		return out
	}
	file, err := os.ReadFile(emojiFile)
	if err != nil {
		t.Fatalf("%v; install the unicode-data package", err)
	}
	for line := range strings.Lines(string(file)) {
		points, status, _ := strings.Cut(line, "; ")
		if strings.HasPrefix(line, "#") || (!strings.HasPrefix(status, "fully-qualified") && !strings.HasPrefix(status, "component")) {
			continue
		}
		var runes []rune
		for _, point := range strings.Fields(points) {
			r, err := strconv.ParseInt(point, 16, 32)
			check(t, err)
			runes = append(runes, rune(r))
		}
		out = append(out, string(runes))
	}
	if len(out) < 3000 {
		t.Fatalf("%s has only %d emoji", emojiFile, len(out))
	}
	return out
}
