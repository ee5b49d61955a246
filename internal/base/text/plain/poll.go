package plain

import (
	"errors"
	"fmt"
	"strings"
)

// CheckPoll refuses a poll that voters could not make sense of. Do not apply it to a stored poll, which may have votes.
func CheckPoll(question string, options []string) error {
	if Blank(question) {
		return errors.New("the poll's question is empty")
	}
	seen := make(map[string]int)
	for i, option := range options {
		if Blank(option) {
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
