package hook

import (
	"strings"
	"testing"
)

func TestAttachmentText(t *testing.T) {
	deep := strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000)
	for body, want := range map[string]string{
		`{"caption":"a","files":[{"name":"b.jpg","type":"image/jpeg"}]}`: "a\nb.jpg",
		`{"caption":"a","caption":"b","Caption" : "c"}`:                  "a\nb\nc",
		`{"c\u0061ption":"c\u0061sino"}`:                                 "casino",
		`{"x":"name","y":"z","caption":7,"n":1e999,"name":"a"}`:          "a",
		`{"x":"\\","y":"\"name\":","caption":"a\"b"}`:                    `a"b`,
		`{"caption":["a"],"name":"b\`:                                    "",
		`{"x":` + deep + `,"caption":"a"}`:                               "a",
		byteOrderMark + "{\"caption\":\"a\xff\"":                         "a\ufffd",
		"GIF89a":                                                         "",
	} {
		if got := attachmentText([]byte(body)); got != want {
			t.Errorf("%.60q: got %q, want %q", body, got, want)
		}
	}
}
