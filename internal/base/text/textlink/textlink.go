// Package textlink decides whether a message's text has the link of a preview.
//
// clients/js/src/link.ts has the same rules, and testdata/link-vectors.json holds both to the same results.
package textlink

import (
	"bytes"
	"regexp"
)

var (
	// codeOrLink consumes code and the start of each link, so that a URL inside either is skipped.
	codeOrLink = regexp.MustCompile("(?is)```.*?```|`[^`\n]+`|" + `https?://[\w./?=&#%:+~-]*`)
	// codeOrWord also consumes words, paths and e-mail addresses, so that a host inside one is skipped.
	codeOrWord = regexp.MustCompile(codeOrLink.String() + `|[a-z\d\x{00c0}-\x{052f}@./-][\w./?=&#%+~@-]*`)
	// bareForm captures how a URL can be written without its scheme.
	bareForm = regexp.MustCompile(`^https://([\w-]+\..+)$`)
	// continuation is more of a URL. Punctuation and formatting markers alone are not.
	continuation = regexp.MustCompile(`^[.,;:!?*_~'(]*[\pL\pN/#%&=+@$-]`)
	onlyHost     = regexp.MustCompile(`^\w+://[^/?#]+$`)
	// unspaced is a letter of Thai, Lao, Japanese, Chinese or Korean, which can follow a host without a space.
	unspaced = regexp.MustCompile(`^[\x{0e00}-\x{0eff}\x{3040}-\x{9fff}\x{ac00}-\x{d7af}]`)
)

// Contains reports whether an HTTP URL is a whole link of the text, outside code. The text may leave out "https://".
func Contains(text []byte, url string) bool {
	bare, endsWithHost := bareForm.FindStringSubmatch(url), onlyHost.MatchString(url)
	return occurs(text, []byte(url), codeOrLink, endsWithHost) || (bare != nil && occurs(text, []byte(bare[1]), codeOrWord, endsWithHost))
}

func occurs(text, prefix []byte, starts *regexp.Regexp, endsWithHost bool) bool {
	for _, match := range starts.FindAllIndex(text, -1) {
		rest, found := bytes.CutPrefix(text[match[0]:], prefix)
		if found && (!continuation.Match(rest) || (endsWithHost && unspaced.Match(rest))) {
			return true
		}
	}
	return false
}
