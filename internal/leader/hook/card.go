package hook

import (
	"encoding/json"
	"slices"
)

// setCard adds a valid card, or nothing. The texts that clients show of Parley's own cards join
// the message's text, because an endpoint may know nothing of cards.
func (m *message) setCard(card string) {
	m.Card = json.RawMessage(card)
	var members map[string]any
	if card == "" || json.Unmarshal(m.Card, &members) != nil {
		return
	}
	m.cardStrings = stringValues(m.Card)
	switch members["type"] {
	case "location":
		m.addText(fieldText(m.Card, "name", "address"))
	case "link":
		m.addText(fieldText(m.Card, "title", "description"))
		m.cardStrings = slices.DeleteFunc(m.cardStrings, func(text string) bool { return text == members["image"] }) // base64 has random words
	case "poll":
		m.addText(fieldText(m.Card, "question"))
		options, _ := members["options"].([]any)
		for _, option := range options {
			text, _ := option.(string)
			m.addText(text)
		}
	}
}

func isPreview(card string) bool {
	var members map[string]any
	return card != "" && json.Unmarshal([]byte(card), &members) == nil && members["type"] == "link"
}

func (m *message) addText(lines string) {
	switch {
	case lines == "":
	case m.Text == nil:
		m.Text = &lines
	default:
		*m.Text += "\n" + lines
	}
}

// stringValues returns the strings of a JSON value at any depth, without the keys of objects.
func stringValues(value []byte) (values []string) {
	for text, rest := range jsonStrings(value) {
		if _, isKey := cutColon(rest); !isKey {
			values = append(values, text)
		}
	}
	return values
}
