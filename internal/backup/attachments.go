package backup

import (
	"slices"
	"strings"
)

// An attachment is a file that never changes, with a record beside it. Deleting it removes both.
const attachmentRecord = ".json"

// keepLostAttachments takes a file or a record from the previous backup if it is missing or truncated while the other is
// unchanged. Pruning would otherwise delete the last good copy. It returns the items without the truncated ones.
func (r *run) keepLostAttachments(all []item) []item {
	local := make(map[string]*File)
	for i := range all {
		if strings.HasPrefix(all[i].Path, "media/") {
			local[all[i].Path] = &all[i].File
		}
	}
	kept := make(map[string]bool)
	for _, old := range r.known.files {
		other, isRecord := strings.CutSuffix(old.Path, attachmentRecord)
		if !isRecord {
			other += attachmentRecord
		}
		now := local[old.Path]
		lost := now == nil || (now.Size < old.Size && (!isRecord || now.Size == 0))
		if !lost || local[other] == nil || kept[old.Path] {
			continue
		}
		if _, unchanged := r.known.file(&r.backup, local[other]); unchanged {
			kept[old.Path] = true
			r.backup.Files = append(r.backup.Files, old)
		}
	}
	return slices.DeleteFunc(all, func(i item) bool { return kept[i.Path] })
}
