package match

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

func TestWhatIsShownIsFound(t *testing.T) {
	var all struct {
		Searches []struct {
			Query, Text, Found string
			Markdown           bool
		}
	}
	data, err := os.ReadFile("../../../../wire/testdata/text-vectors.json")
	if err != nil || json.Unmarshal(data, &all) != nil || len(all.Searches) == 0 {
		t.Fatalf("cannot read the vectors: %v", err)
	}
	for _, v := range all.Searches {
		message := &parley.Message{Kind: parley.KindText, Body: []byte(v.Text)}
		message.Markdown = v.Markdown
		got := ""
		if m := mustParse(t, v.Query); m.Finds(message) {
			got = m.Found(message)
		}
		if got != v.Found {
			t.Errorf("%q in %q: found %q, want %q", v.Query, v.Text, got, v.Found)
		}
	}
}

func TestCaptionsHaveFormattingAndFileNamesDoNot(t *testing.T) {
	photo := &parley.Message{Kind: parley.KindImage, Body: []byte(`{"caption":"the *big* day","files":[{"name":"_a_.jpg"}]}`)}
	if m := mustParse(t, `"big day"`); !m.Finds(photo) || m.Found(photo) != "the big day\n_a_.jpg" {
		t.Errorf("Finds = %v, Found = %q", m.Finds(photo), m.Found(photo))
	}
}

func TestTextWithoutMarkersIsNotParsed(t *testing.T) {
	m := mustParse(t, "absent")
	for _, message := range []*parley.Message{
		{Kind: parley.KindText, Body: []byte("- 2 * 3, at example.com/a_b")},
		{Kind: parley.KindImage, Body: []byte(`{"caption":"At the lake","files":[{"name":"IMG_1_2.jpg"}]}`)},
	} {
		if allocs := testing.AllocsPerRun(10, func() { m.Finds(message) }); allocs != 0 {
			t.Errorf("%s: %v allocations, want 0", message.Body, allocs)
		}
	}
}

func BenchmarkFinds(b *testing.B) {
	for _, c := range []struct{ name, text string }{
		{"short", "See you at eight"},
		{"english", "Shall we ship it on Thursday? I can write the notes, if nobody minds."},
		{"russian", "Выпускаем в четверг? Я могу написать заметки, если никто не против."},
		{"chinese", "我们星期四发布好吗？如果没有人反对，我可以写说明。"},
		{"markers", "Shall we ship it on *Thursday*? I can write the notes, if nobody minds."},
		{"markdown", strings.Repeat("## Plan\n\n- Ship it on **Thursday**.\n- Write [the notes](https://example.com), if nobody minds.\n\n", 10)},
	} {
		m, message := mustParse(b, "absent"), &parley.Message{Kind: parley.KindText, Body: []byte(c.text)}
		message.Markdown = c.name == "markdown"
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				m.Finds(message)
			}
		})
	}
}
