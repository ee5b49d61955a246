package media

import (
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/parleychat/parley/internal/base/text/textcut"
)

// Limits on download file names, in bytes. Most file systems allow no longer name.
const (
	nameMax      = 255
	extensionMax = 16
)

// extensions lists the file name extensions of common types, the usual one first. Unlike package
// mime, it does not depend on the machine.
var extensions = map[string][]string{
	"image/jpeg": {".jpg", ".jpeg", ".jfif"}, "image/png": {".png", ".apng"}, "image/gif": {".gif"},
	"image/webp": {".webp"}, "image/avif": {".avif"}, "image/heic": {".heic", ".heif"}, "image/bmp": {".bmp"},

	"video/mp4": {".mp4", ".m4v"}, "video/quicktime": {".mov"}, "video/webm": {".webm"},
	"video/x-matroska": {".mkv", ".webm"}, "video/3gpp": {".3gp", ".3gpp"}, "video/ogg": {".ogv", ".ogg"},

	"audio/mpeg": {".mp3"}, "audio/mp4": {".m4a", ".m4b", ".mp4"}, "audio/aac": {".aac", ".m4a"},
	"audio/ogg": {".ogg", ".oga", ".opus"}, "audio/webm": {".webm", ".weba"}, "audio/wav": {".wav"},
	"audio/flac": {".flac"}, "audio/amr": {".amr"}, "audio/3gpp": {".3gp", ".3ga"},

	"image/svg+xml": {".svg"}, "image/tiff": {".tiff"}, "video/x-msvideo": {".avi"}, "video/mpeg": {".mpg"},
	"text/plain": {".txt"}, "text/csv": {".csv"}, "text/markdown": {".md"}, "text/calendar": {".ics"}, "text/vcard": {".vcf"},
	"application/pdf": {".pdf"}, "application/json": {".json"}, "application/rtf": {".rtf"}, "application/epub+zip": {".epub"},
	"application/zip": {".zip"}, "application/x-zip-compressed": {".zip"}, "application/gzip": {".gz"},
	"application/msword": {".doc"}, "application/vnd.ms-excel": {".xls"}, "application/vnd.ms-powerpoint": {".ppt"},

	"application/vnd.oasis.opendocument.text":                                   {".odt"},
	"application/vnd.oasis.opendocument.spreadsheet":                            {".ods"},
	"application/vnd.openxmlformats-officedocument.wordprocessingml.document":   {".docx"},
	"application/vnd.openxmlformats-officedocument.spreadsheetml.sheet":         {".xlsx"},
	"application/vnd.openxmlformats-officedocument.presentationml.presentation": {".pptx"},
}

// disposition returns the Content-Disposition header (RFC 6266) of a download. The requested name
// is untrusted and may be empty.
func disposition(r *Record, requested string) string {
	how, name := "attachment", fileName(r, requested)
	if shown[r.Type] != nil {
		how = "inline"
	}
	fallback := strings.Map(func(c rune) rune {
		if c > unicode.MaxASCII || strings.ContainsRune(`"%;`, c) {
			return '_'
		}
		return c
	}, name)
	return fmt.Sprintf(`%s; filename="%s"; filename*=UTF-8''%s`, how, fallback, strings.ReplaceAll(url.QueryEscape(name), "+", "%20"))
}

// fileName returns the name under which a file is saved. A file that is displayed inline always
// gets an extension of its type, so that saving a picture cannot produce a program.
func fileName(r *Record, requested string) string {
	name, known := cleanName(requested), extensions[r.Type]
	mustMatch := name == "" || shown[r.Type] != nil
	if name == "" {
		name = r.Media.String()
	}
	extension := path.Ext(name)
	switch {
	case mustMatch && len(known) > 0 && !slices.Contains(known, strings.ToLower(extension)):
		extension = known[0]
	case len(extension) > extensionMax:
		extension = ""
	default:
		name = strings.TrimSuffix(name, extension)
	}
	return textcut.Prefix(name, nameMax-len(extension)) + extension
}

// cleanName removes the path, control characters, and the bidirectional controls that can
// disguise an extension.
func cleanName(name string) string {
	name = strings.ToValidUTF8(name[strings.LastIndexAny(name, `/\`)+1:], "")
	name = strings.Map(func(c rune) rune {
		if unicode.In(c, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			return -1
		}
		return c
	}, name)
	return strings.Trim(name, " .")
}
