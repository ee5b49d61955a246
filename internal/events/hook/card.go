package hook

import (
	"bytes"
	"encoding/json"
)

// setCard adds a valid card, or nothing. A location's name and address join the text, because
// clients show them, and an endpoint may know nothing of cards.
func (m *message) setCard(card string) {
	m.Card = json.RawMessage(card)
	var members map[string]any
	if card == "" || json.Unmarshal(m.Card, &members) != nil || members["type"] != "location" {
		return
	}
	switch place := fieldText(m.Card, "name", "address"); {
	case place == "":
	case m.Text == nil:
		m.Text = &place
	default:
		*m.Text += "\n" + place
	}
}

// stringValues returns the strings of a JSON value at any depth, without the keys of objects.
func stringValues(value []byte) (values []string) {
	d := json.NewDecoder(bytes.NewReader(value))
	d.UseNumber()
	for {
		token, err := d.Token()
		if err != nil {
			return values
		}
		if text, ok := token.(string); ok && !followsKey(value[d.InputOffset():]) {
			values = append(values, text)
		}
	}
}
