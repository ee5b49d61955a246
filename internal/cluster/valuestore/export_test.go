package valuestore

import "context"

// ImportedFile is importedFile.
const ImportedFile = importedFile

// Context ends with the term.
func (t *Table) Context() context.Context { return t.ctx }
