package push

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
)

// topics are the bundle IDs of the apps that APNs may notify. The first is that of an address without one.
type topics []string

func parseTopics(list string) (all topics, err error) {
	for topic := range strings.SplitSeq(list, ",") {
		topic = strings.TrimSpace(topic)
		if !appleBundle.MatchString(topic) {
			return nil, fmt.Errorf("--apns-topic (%q) must be your app's bundle ID, such as com.example.chat, or several with commas between them",
				list)
		}
		all = append(all, topic)
	}
	return all, nil
}

// check accepts an address without a topic, or with a listed one. Its error does not reveal the other apps.
func (t topics) check(a *parley.PushAddress) error {
	switch {
	case a.Topic == "":
		return nil
	case a.Provider != parley.APNs && a.Provider != parley.APNsSandbox:
		return errors.New("only an APNs address has a topic")
	case !slices.Contains(t, a.Topic):
		return fmt.Errorf("the APNs topic %.255q is not listed in --apns-topic", a.Topic)
	}
	return nil
}
