// Package polltext has the rules for the wording of a new poll, which the server and the Go SDK share.
package polltext

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// blank matches a text without a visible character.
var blank = regexp.MustCompile(`^[\pZ\p{Cc}\p{Cf}\pM\x{115f}\x{1160}\x{2800}\x{3164}\x{ffa0}]*$`)

// Check refuses a poll that voters could not make sense of. Do not apply it to a stored poll, which may have votes.
func Check(question string, options []string) error {
	if blank.MatchString(question) {
		return errors.New("the poll's question is empty")
	}
	seen := make(map[string]int)
	for i, option := range options {
		if blank.MatchString(option) {
			return fmt.Errorf("the poll's option %d is empty", i)
		}
		option = strings.TrimSpace(option)
		if first, repeated := seen[option]; repeated {
			return fmt.Errorf("the poll's options %d and %d are the same", first, i)
		}
		seen[option] = i
	}
	return nil
}
