package source

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// damagedCell matches what a spreadsheet makes of a long number or a failed formula.
var damagedCell = regexp.MustCompile(`^(\d([.,]\d+)?[Ee]\+\d+|\d+[.,]0+|\d{1,3}([,' \x{a0}\x{202f}]\d{3})+|#[A-Z/0]+[!?]?|N/A|NULL)$`)

// ReadUserMap reads a CSV file with two columns, or with a header that names the columns "source" and "subject".
func (in *Input) ReadUserMap(path, prefix string) (*export.UserMap, error) {
	if startsAsZIP(path) {
		return nil, fmt.Errorf("%s: is a workbook or a ZIP file; save the sheet as CSV", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	rows, err := in.newCSVReader(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	names := &export.UserMap{Table: export.NewTable[export.Mapping](in.Export), Path: path, Prefix: prefix}
	var header []int // the columns of the source and the subject
	for {
		cells, err := rows.Read()
		if errors.Is(err, io.EOF) {
			return names, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		for i := range cells {
			cells[i] = cleanCell(cells[i])
		}
		if columns := []int{column(cells, "source"), column(cells, "subject")}; slices.Min(columns) >= 0 {
			header = columns
			continue
		}
		if header != nil {
			cells = append(cells, make([]string, slices.Max(header))...)
			cells = []string{cells[header[0]], cells[header[1]]}
		} else {
			cells = slices.DeleteFunc(cells, func(cell string) bool { return cell == "" })
		}
		if len(cells) > 1 {
			line, _ := rows.FieldPos(0)
			addMapping(names, cells, fmt.Sprintf("%s: line %d", path, line))
		}
	}
}

func addMapping(names *export.UserMap, cells []string, where string) {
	to := export.Mapping{Subject: cells[1], Where: where}
	switch other := names.Get(export.MapKey(cells[0])); {
	case len(cells) > 2:
		to.Problem = `has a row with more than two columns; add a header that names two of them "source" and "subject"`
	case !utf8.ValidString(to.Subject):
		to.Problem = `has a subject that is not UTF-8; save the file as "CSV UTF-8"`
	case damagedCell.MatchString(to.Subject):
		to.Problem = fmt.Sprintf("maps to %q, which a spreadsheet seems to have made; format the column as text and fill it again", to.Subject)
	case other != nil && (other.Subject != to.Subject || other.Problem != ""):
		to.Problem = fmt.Sprintf("also has a row at %s; remove one", other.Where)
	}
	names.Set(export.MapKey(cells[0]), &to)
}

func column(cells []string, name string) int {
	return slices.IndexFunc(cells, func(cell string) bool { return strings.EqualFold(cell, name) })
}

// cleanCell removes padding, and the marks with which spreadsheets keep a number as text.
func cleanCell(cell string) string {
	cell = strings.TrimFunc(cell, func(r rune) bool { return unicode.In(r, unicode.White_Space, unicode.Cf, unicode.Cc) })
	if strings.HasPrefix(cell, `="`) || strings.HasPrefix(cell, `"`) {
		return strings.Trim(cell[1:], `"`)
	}
	if strings.HasPrefix(cell, "'") {
		return strings.Trim(cell, "'")
	}
	return cell
}

// newCSVReader detects the line ending and the separator, which is the one that most of the first lines have.
func (in *Input) newCSVReader(file io.Reader) (*csv.Reader, error) {
	text, err := importer.OpenText(file, in.Encoding)
	if err != nil {
		return nil, err
	}
	head, _ := text.Peek(text.Size()) // the file can be shorter, and reading it reports other errors
	rows := csv.NewReader(text)
	if !bytes.Contains(head, []byte("\n")) {
		rows = csv.NewReader(macLines{text})
	}
	rows.FieldsPerRecord, rows.LazyQuotes = -1, true
	most := 0
	for _, separator := range "\t;," {
		n := 0
		for line := range bytes.FieldsFuncSeq(head, func(r rune) bool { return r == '\n' || r == '\r' }) {
			n += min(bytes.Count(bytes.TrimSpace(line), []byte{byte(separator)}), 1)
		}
		if n > most {
			most, rows.Comma = n, separator
		}
	}
	if most == 0 {
		return nil, errors.New("line 1: expected two columns, separated by a comma, a semicolon or a tab")
	}
	return rows, nil
}

// macLines turns carriage returns into line feeds.
type macLines struct{ io.Reader }

// Read implements io.Reader.
func (m macLines) Read(b []byte) (int, error) {
	n, err := m.Reader.Read(b)
	copy(b, bytes.ReplaceAll(b[:n], []byte("\r"), []byte("\n")))
	return n, err
}
