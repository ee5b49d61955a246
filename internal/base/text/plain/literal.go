package plain

import (
	"strings"
	"unicode"
)

// These rules find the single markers that are part of code, a pattern or a face.
// clients/js/src/text/literal.ts has the same.

// enclosed reports whether a marker between two characters stands for itself, as in COUNT(*), "*", -_- and 2*3.
func enclosed(before, after rune) bool {
	const left, right = `([{<>"'-^/|;`, `)]}><"'-^/|;`
	if i := strings.IndexRune(left, before); i >= 0 {
		return after == rune(right[i])
	}
	return before >= '0' && before <= '9' && after >= '0' && after <= '9'
}

// opensNothing reports whether the marker that text starts with cannot open a style, as in f(_, _) and */*.
func opensNothing[Text string | []byte](text Text) bool {
	return (len(text) > 1 && strings.IndexByte(")]},;", text[1]) >= 0) ||
		(len(text) > 2 && text[2] == text[0] && strings.IndexByte("/.:-*_~", text[1]) >= 0)
}

// endsInExpression reports whether a marker after this text continues it, as in (a+b)*c, t.* and src/*.
func endsInExpression(text string) bool {
	if rest, ok := strings.CutSuffix(text, "."); ok {
		return !endsInAny(rest, ".")
	}
	if rest, ok := strings.CutSuffix(text, "/"); ok {
		return !endsInAny(rest, "*_~")
	}
	return endsInAny(text, ")]}=^$%")
}

func endsInAny(text, characters string) bool {
	return text != "" && strings.IndexByte(characters, text[len(text)-1]) >= 0
}

// isPattern reports whether what two markers enclose is part of a file pattern, as in *.tar.* and */lib/*.
func isPattern(content string) bool {
	startsAsPath := strings.HasPrefix(content, "/") || (strings.HasPrefix(content, ".") && !strings.HasPrefix(content, ".."))
	return startsAsPath && endsInAny(content, "/.:,-")
}

// apostrophes reports whether two backticks with these characters around them are inside words.
func apostrophes(before, after rune) bool {
	return unicode.In(before, unicode.Lu, unicode.Ll) && unicode.In(after, unicode.Lu, unicode.Ll)
}
