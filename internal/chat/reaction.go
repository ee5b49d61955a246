package chat

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/parleychat/parley"
)

// emojiModifiers are variation selectors, the keycap, skin tones and the tags of a region's flag.
const emojiModifiers = `[\x{FE0E}\x{FE0F}\x{20E3}\x{1F3FB}-\x{1F3FF}\x{E0020}-\x{E007F}]*`

// reactionForm matches a short code, a country's flag, or one character with the symbols that are
// joined to it. It goes by form and not by Unicode's list, so that it accepts future emoji.
var reactionForm = regexp.MustCompile(`^(?:[A-Za-z0-9_+:-]{0,40}|[\x{1F1E6}-\x{1F1FF}]{2}|` +
	`[^\pZ\p{Cc}\p{Cf}]` + emojiModifiers + `(?:\x{200D}[^\pL\pN\pZ\p{Cc}\p{Cf}]` + emojiModifiers + `)*)$`)

// checkReaction also accepts the repeat of a reaction that was stored before the check applied.
func (s *Service) checkReaction(f *found, emoji string) error {
	if s.opts.FreeTextReactions || reactionForm.MatchString(emoji) || f.repeatsReaction(emoji) {
		return nil
	}
	return fmt.Errorf("%w: a reaction must be one emoji, or a short code of up to 40 characters (A-Z a-z 0-9 _ + - :)", parley.BadRequest)
}

func (f *found) repeatsReaction(emoji string) bool {
	return slices.ContainsFunc(f.Reactions, func(r parley.Reaction) bool { return r.Mine && r.Emoji == emoji })
}
