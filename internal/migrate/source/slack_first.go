package source

import (
	"cmp"
	"encoding/json"
	"strings"
)

// This file is the mapping of release 0.6.0. It must not change, because it recognizes the texts which that release has stored.

func (a slackAttachment) firstText() string {
	if a.Link != "" {
		a.Title = "<" + a.Link + "|" + a.Title + ">"
	}
	text := lines(a.Pretext, a.Title, a.Text, firstBlockText(a.Blocks))
	for _, f := range a.Fields {
		text = lines(text, strings.TrimPrefix(string(f.Title+": "+f.Value), ": "))
	}
	text = cmp.Or(text, a.Fallback)
	if a.Author != "" {
		text = lines(a.Author+":", text)
	}
	if a.Shared {
		return "> " + strings.ReplaceAll(text, "\n", "\n> ")
	}
	return text
}

// firstBlockText returns the text of an app's layout.
func firstBlockText(list json.RawMessage) (text string) {
	var blocks []struct {
		Type             string
		Text             struct{ Text string }
		Fields, Elements []struct{ Text string }
	}
	_ = json.Unmarshal(list, &blocks) // it skips the fields that have other types, such as a button's
	for _, b := range blocks {
		if b.Type != "rich_text" {
			text = lines(text, b.Text.Text)
			for _, part := range append(b.Fields, b.Elements...) {
				text = lines(text, part.Text)
			}
		}
	}
	return text
}
