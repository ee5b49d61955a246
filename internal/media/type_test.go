package media

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
)

// padded returns a file that starts with head.
func padded(head string) []byte { return []byte(head + strings.Repeat("\x00", 32)) }

func TestTypesThatBrowsersAndPhonesSend(t *testing.T) {
	const ebml, m4a = "\x1aE\xdf\xa3", "\x00\x00\x00\x1cftypM4A "
	h := start(t, Options{})
	for _, c := range []struct{ declared, head, served, extension string }{
		{"video/webm;codecs=vp8,opus", ebml, "video/webm", "webm"},
		{`video/mp4; codecs="avc1.42E01E, mp4a.40.2"`, "\x00\x00\x00\x1cftypiso5", "video/mp4", "mp4"},
		{"video/x-matroska;codecs=avc1,opus", ebml, "video/x-matroska", "mkv"},
		{"video/quicktime", "\x00\x00\x00\x08wide", "video/quicktime", "mov"},
		{"video/quicktime", "\x00\x00\x10\x00moov", "video/quicktime", "mov"},
		{"video/quicktime", "\x00\x10\x00\x00mdat", "video/quicktime", "mov"},
		{"video/x-m4v", "\x00\x00\x00\x1cftypM4V ", "video/mp4", "mp4"},
		{"video/3gpp", "\x00\x00\x00\x18ftyp3gp4", "video/3gpp", "3gp"},
		{"video/ogg", "OggS", "video/ogg", "ogv"},
		{"audio/x-m4a", m4a, "audio/mp4", "m4a"},
		{"audio/mp3", "ID3", "audio/mpeg", "mp3"},
		{"audio/mpeg", "\xff\xe3", "audio/mpeg", "mp3"}, // MPEG 2.5, used for speech
		{"audio/aac", "ID3", "audio/aac", "aac"},
		{"audio/aac", m4a, "audio/aac", "aac"},
		{"audio/vnd.dlna.adts", "\xff\xf0", "audio/aac", "aac"},
		{"audio/ogg; codecs=opus", "OggS", "audio/ogg", "ogg"},
		{"audio/opus", "OggS", "audio/ogg", "ogg"},
		{"audio/x-wav", "RIFF\x00\x00\x00\x00WAVE", "audio/wav", "wav"},
		{"audio/x-flac", "fLaC", "audio/flac", "flac"},
		{"audio/amr", "#!AMR\n", "audio/amr", "amr"},
		{" IMAGE/JPG ", "\xff\xd8\xff", "image/jpeg", "jpg"},
		{"image/heif", "\x00\x00\x00\x18ftypmif1", "image/heic", "heic"},
		{"image/heic-sequence", "\x00\x00\x00\x18ftypmsf1", "image/heic", "heic"},
		{"image/avif", "\x00\x00\x00\x18ftypmif1", "image/avif", "avif"},
		{"image/bmp", "BM", "image/bmp", "bmp"},
		{"image/tiff", "II*\x00", "application/octet-stream", "tiff"},
		{"video/x-msvideo", "RIFF\x00\x00\x00\x00AVI ", "application/octet-stream", "avi"},
	} {
		t.Run(c.declared, func(t *testing.T) {
			h := &house{h.Folder, t, h.time, h.fs, h.url}
			id := h.upload(padded(c.head), c.declared)
			a, _ := h.do("GET", h.Download(id).URL, nil)
			name := `filename="` + id.String() + "." + c.extension + `"`
			if a.Header.Get("Content-Type") != c.served || !strings.Contains(a.Header.Get("Content-Disposition"), name) {
				t.Errorf("served with %v, want %s and %s", a.Header, c.served, name)
			}
		})
	}
}

// Markup is either refused or served as an opaque download, whatever type it is declared as.
func TestMarkupIsNeverServedInline(t *testing.T) {
	h := start(t, Options{})
	page := []byte(`<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`)
	for declared, want := range map[string]int{
		"image/svg+xml": 201, "image/svg+xml;x=image/png": 201, "audio/x-mpegurl": 201, "application/xhtml+xml": 201,
		"image/jpg": 415, "audio/mp3": 415, "video/quicktime": 415, "image/png;,text/html": 415,
	} {
		ticket, err := h.Upload(fileOf(page, declared))
		if err != nil {
			t.Errorf("%s: %v", declared, err)
			continue
		}
		if a, _ := h.do("PUT", ticket.URL, bytes.NewReader(page)); a.StatusCode != want {
			t.Errorf("%s: %s, want %d", declared, a.Status, want)
		}
		a, _ := h.do("GET", h.Download(ticket.Media).URL+"?name=x.html", nil)
		opaque := a.Header.Get("Content-Type") == "application/octet-stream" &&
			strings.HasPrefix(a.Header.Get("Content-Disposition"), "attachment;")
		if a.StatusCode != http.StatusNotFound && !opaque {
			t.Errorf("%s is served with %v", declared, a.Header)
		}
	}
}

func TestInlineTypesHaveExtensions(t *testing.T) {
	for kind := range shown {
		if len(extensions[kind]) == 0 {
			t.Errorf("%s has no extension, so a sender could choose any", kind)
		}
	}
}
