package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// page serves the embedded files to who reads them.
type page struct {
	files map[string]*file

	providerOrigins func() []string // nil without OpenID Connect
	mediaOrigin     string          // of LiveKit; empty without calls
}

// file is a file of the page.
type file struct {
	plain, packed loader // packed is what stands beside it as NAME.gz, if anything
	kind          string // its Content-Type
	forever       bool
}

// loader returns one form of a file. It is safe for concurrent use.
type loader func() (encoded, error)

// encoded is one form of a file.
type encoded struct {
	body []byte
	etag string
}

// hashed is the name of a file whose content never changes, since the name holds
// a hash of it: the bundler writes such ones.
var hashed = regexp.MustCompile(`^assets/.+[-.][A-Za-z0-9_-]{8,}\.[a-z0-9]+$`)

// kinds are the types of what a bundle holds: what a machine's own list says of
// them, or whether it has one, is not to matter.
var kinds = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".svg": "image/svg+xml", ".png": "image/png", ".ico": "image/x-icon", ".woff2": "font/woff2",
	".json": "application/json", ".webmanifest": "application/manifest+json", ".txt": "text/plain; charset=utf-8",
	".wasm": "application/wasm",
}

func kindOf(name string) string {
	extension := path.Ext(name)
	if kind, ok := kinds[extension]; ok {
		return kind
	}
	if kind := mime.TypeByExtension(extension); kind != "" {
		return kind
	}
	return "application/octet-stream"
}

// newPage lists the files. Each is read once, at its first request, because opening
// a NAME.gz compresses it. Where there is a login, index.html names it.
func newPage(from fs.FS, login string) *page {
	p := &page{files: make(map[string]*file)}
	err := fs.WalkDir(from, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		original, packed := strings.CutSuffix(name, ".gz")
		f := p.files[original]
		if f == nil {
			f = &file{kind: kindOf(original), forever: hashed.MatchString(original)}
			p.files[original] = f
		}
		form := sync.OnceValues(func() (encoded, error) {
			b, err := fs.ReadFile(from, name)
			return tagged(b), err
		})
		if packed {
			f.packed = form
		} else {
			f.plain = form
		}
		return nil
	})
	if err != nil {
		panic(fmt.Errorf("node: load embedded web client: %w", err)) // it was whole when it was built
	}
	for name, f := range p.files {
		if f.plain == nil { // nothing but an archive
			delete(p.files, name)
		}
	}
	if login != "" {
		meta := `<meta name="parley-login" content="` + html.EscapeString(login) + `">`
		p.put("index.html", bytes.Replace(p.body("index.html"), []byte("</head>"), []byte(meta+"</head>"), 1))
	}
	return p
}

// body returns a file that the bundle is known to have.
func (p *page) body(name string) []byte {
	form, err := p.files[name].plain()
	if err != nil {
		panic(fmt.Errorf("node: load embedded web client: %w", err))
	}
	return form.body
}

// tagged returns body with its ETag.
func tagged(body []byte) encoded {
	sum := sha256.Sum256(body)
	return encoded{body, `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`}
}

// ServeHTTP answers with a file. Browsers ask again for every one before they use
// it, and are told in a few bytes that it is the same; but not for those whose
// name changes with their content.
func (p *page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "method not allowed; use GET or HEAD", http.StatusMethodNotAllowed)
		return
	}
	name := strings.TrimPrefix(r.URL.Path, "/")
	if name == "" {
		name = "index.html"
	}
	f := p.files[name]
	if f == nil {
		http.NotFound(w, r)
		return
	}
	compressed := f.packed != nil && acceptsGzip(r)
	load := f.plain
	if compressed {
		load = f.packed
	}
	form, err := load()
	if err != nil {
		http.Error(w, "cannot load "+name+": "+err.Error(), http.StatusInternalServerError)
		return
	}
	h := w.Header()
	if name == "index.html" || name == consoleIndex {
		p.allowProvider(h)
	}
	if name == "index.html" {
		p.allowCalls(h)
	}
	h.Set("Content-Type", f.kind)
	if f.forever {
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	if f.packed != nil {
		h.Set("Vary", "Accept-Encoding")
		if compressed {
			h.Set("Content-Encoding", "gzip")
			h.Set("Content-Length", strconv.Itoa(len(form.body)))
			r.Header.Del("Range") // a part of an archive is of no use
		}
	}
	h.Set("Etag", form.etag)
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(form.body))
}

// acceptsGzip reads Accept-Encoding, as far as it is about gzip.
func acceptsGzip(r *http.Request) bool {
	star := false
	for entry := range strings.SplitSeq(strings.Join(r.Header.Values("Accept-Encoding"), ","), ",") {
		coding, parameters, _ := strings.Cut(entry, ";")
		switch strings.ToLower(strings.TrimSpace(coding)) {
		case "gzip", "x-gzip":
			return wanted(parameters)
		case "*":
			star = wanted(parameters)
		}
	}
	return star
}

// wanted reports whether a quality is above 0, or not given.
func wanted(parameters string) bool {
	_, q, ok := strings.Cut(strings.ReplaceAll(parameters, " ", ""), "q=")
	if !ok {
		return true
	}
	quality, err := strconv.ParseFloat(q, 64)
	return err == nil && quality > 0
}
