package export

import "time"

// Edit is an entry of a source's log of edits.
type Edit struct {
	At             time.Time
	Previous, Text string
	Mentions       []string
}

// AddEdit adds an edit of the message with an ID.
func (e *Export) AddEdit(conversation, id string, edit *Edit) {
	e.hasEdits = true
	e.edits.Set(KeyOf(conversation).Text(id).Time(edit.At), edit)
}

// applyEdits brings a message up to date if the export has it in an older version than its log.
func (p *planner) applyEdits(m *Message) {
	if !p.hasEdits || m.ID == "" {
		return
	}
	for edit := range p.edits.All(KeyOf(p.plan.ID).Text(m.ID)) {
		if edit.At.After(m.EditedAt) && (m.Text == edit.Previous || m.Text == edit.Text) {
			m.Text, m.Mentions, m.EditedAt, m.OnlyNamesVary = edit.Text, edit.Mentions, edit.At, false
		}
	}
}
