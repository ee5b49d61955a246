package media

import (
	"bytes"
	"cmp"
	"fmt"
	"mime"
	"strings"

	"github.com/parleychat/parley"
)

// typeMax bounds the name of a type, in bytes.
const typeMax = 100

// headSize is how much of a file its type is seen by.
const headSize = 12

// shown are the types that browsers show. The first bytes of a file decide.
var shown = map[string]func(head []byte) bool{
	"image/jpeg": begins("\xff\xd8\xff"),
	"image/png":  begins("\x89PNG\r\n\x1a\n"),
	"image/gif":  begins("GIF87a", "GIF89a"),
	"image/webp": riff("WEBP"),
	"image/avif": avif,
	"image/heic": heic,
	"image/bmp":  begins("BM"),

	"video/mp4":        movie,
	"video/quicktime":  movie,
	"video/3gpp":       film,
	"video/webm":       ebml,
	"video/x-matroska": ebml,
	"video/ogg":        begins("OggS"),

	"audio/mpeg": mp3,
	"audio/mp4":  film,
	"audio/3gpp": film,
	"audio/aac":  aac,
	"audio/ogg":  begins("OggS"),
	"audio/webm": ebml,
	"audio/wav":  riff("WAVE"),
	"audio/flac": begins("fLaC", "ID3"),
	"audio/amr":  begins("#!AMR"),
}

// aliases maps the names that browsers and phones use to those in shown.
var aliases = map[string]string{
	"image/jpg": "image/jpeg", "image/pjpeg": "image/jpeg", "image/x-png": "image/png", "image/apng": "image/png",
	"image/heif": "image/heic", "image/heic-sequence": "image/heic", "image/heif-sequence": "image/heic",
	"image/x-ms-bmp": "image/bmp",

	"video/x-m4v": "video/mp4", "video/3gp": "video/3gpp", "video/matroska": "video/x-matroska",

	"audio/mp3": "audio/mpeg", "audio/x-mp3": "audio/mpeg", "audio/x-mpeg": "audio/mpeg",
	"audio/m4a": "audio/mp4", "audio/x-m4a": "audio/mp4", "audio/x-m4b": "audio/mp4",
	"audio/x-aac": "audio/aac", "audio/aac-adts": "audio/aac", "audio/vnd.dlna.adts": "audio/aac",
	"audio/x-wav": "audio/wav", "audio/wave": "audio/wav", "audio/vnd.wave": "audio/wav",
	"audio/opus": "audio/ogg", "audio/x-flac": "audio/flac", "audio/amr-wb": "audio/amr",
}

var (
	avif = brand("avif", "avis", "mif1", "msf1")
	heic = brand("heic", "heix", "heim", "heis", "hevc", "hevx", "mif1", "msf1")
	base = brand("")
	ebml = begins("\x1aE\xdf\xa3")
	id3  = begins("ID3")

	quickTimeAtom = begins("moov", "mdat", "wide", "free", "skip", "pnot")
	rawAAC        = begins("\xff\xf0", "\xff\xf1", "\xff\xf8", "\xff\xf9", "ADIF")
)

// movie also accepts QuickTime files, in which the ftyp atom is optional.
func movie(head []byte) bool { return film(head) || len(head) >= 8 && quickTimeAtom(head[4:]) }

// mp3 accepts a tag, or the sync word of an MPEG audio frame of any version and layer.
func mp3(head []byte) bool {
	return id3(head) || len(head) >= 2 && head[0] == 0xff && head[1]&0xe0 == 0xe0 && head[1]&0x06 != 0
}

// aac also accepts an MP4 container, which recorder apps often name .aac.
func aac(head []byte) bool { return id3(head) || rawAAC(head) || film(head) }

func begins(with ...string) func([]byte) bool {
	return func(head []byte) bool {
		for _, w := range with {
			if bytes.HasPrefix(head, []byte(w)) {
				return true
			}
		}
		return false
	}
}

func riff(form string) func([]byte) bool {
	return func(head []byte) bool {
		return len(head) >= 12 && string(head[:4]) == "RIFF" && string(head[8:12]) == form
	}
}

// brand knows files of ISO 14496-12 by the name of what is in them; an empty one is any.
func brand(names ...string) func([]byte) bool {
	return func(head []byte) bool {
		if len(head) < 12 || string(head[4:8]) != "ftyp" {
			return false
		}
		for _, n := range names {
			if n == "" || string(head[8:12]) == n {
				return true
			}
		}
		return false
	}
}

// film knows the same files, where they are no pictures.
func film(head []byte) bool { return base(head) && !avif(head) && !heic(head) }

// cleanType returns the standard name of a type, without parameters. They are not parsed, because
// browsers send invalid ones, such as an unquoted codecs=vp8,opus.
func cleanType(t string) (string, error) {
	t, _, _ = strings.Cut(t, ";")
	clean, _, err := mime.ParseMediaType(t)
	if err != nil || len(clean) > typeMax || !strings.Contains(clean, "/") {
		return "", fmt.Errorf("%w: type must be a valid media type of at most %d bytes; use application/octet-stream if it is unknown", parley.BadRequest, typeMax)
	}
	return cmp.Or(aliases[clean], clean), nil
}

// fits reports whether a file that begins so can be of a type. A document can be anything,
// for nobody is told what it is.
func fits(t string, head []byte) bool {
	is, ok := shown[t]
	return !ok || is(head)
}
