package hook

import (
	"slices"
	"testing"
)

func TestTextsOfALinkAreCheckedButNotItsImage(t *testing.T) {
	m := message{Text: new("https://news.example")}
	m.setCard(`{"type":"link","url":"https://news.example","title":"Title","description":"About","image":"/9j/bad/"}`)
	if *m.Text != "https://news.example\nTitle\nAbout" || slices.Contains(m.cardStrings, "/9j/bad/") {
		t.Errorf("got the text %q and the strings %q", *m.Text, m.cardStrings)
	}
}

func TestTextsOfAPollAreChecked(t *testing.T) {
	m := message{Text: new("harmless")}
	m.setCard(`{"type":"poll","question":"Lunch?","options":["Pizza","Soup"]}`)
	if *m.Text != "harmless\nLunch?\nPizza\nSoup" {
		t.Errorf("got the text %q", *m.Text)
	}
}
