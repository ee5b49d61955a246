package export

import (
	"encoding/csv"
	"io"
	"strings"
)

// WriteUserMap writes a map with a row for each user, and the subjects that names has, if any. It returns how many rows need one.
func (e *Export) WriteUserMap(w io.Writer, names *UserMap) (open int, err error) {
	out := csv.NewWriter(w)
	_ = out.Write([]string{"source", "subject", "name", "email", "note"}) // Error returns the first failure
	for u := range e.Users.All(nil) {
		var to *Mapping
		if names != nil {
			to = names.row(u.ID)
		}
		if names != nil && to == nil && !u.Deactivated {
			to = names.row(u.Email)
		}
		subject, note := "", ""
		switch {
		case to != nil && to.Problem == "":
			subject = to.Subject
		case u.Service:
			note = "optional: bot"
		case u.Outsider:
			note = "optional: outside user"
		case u.Deactivated:
			note = "optional: deactivated"
		default:
			note = "needs a subject"
			open++
		}
		_ = out.Write([]string{asText(u.ID), asText(subject), asText(oneLine(u.Name)), asText(oneLine(u.Email)), note})
	}
	out.Flush()
	return open, out.Error()
}

// asText keeps a spreadsheet from running a cell as a formula. The reader of the map removes the mark.
func asText(cell string) string {
	if strings.IndexAny(cell, "=+-@") == 0 {
		return "'" + cell
	}
	return cell
}
