package media

import (
	"mime"
	"net/url"
	"strings"
	"testing"
	"unicode"
)

func TestDownloadNames(t *testing.T) {
	h := start(t, Options{})
	pdf, png := h.upload([]byte("%PDF-1.7"), "application/pdf"), h.upload(picture(1), "image/png")
	document, image := h.Download(pdf).URL, h.Download(png).URL
	for _, c := range []struct{ url, name, want string }{
		{document, "", pdf.String() + ".pdf"},
		{document, " .. ", pdf.String() + ".pdf"},
		{document, "Größe 100% 報告.pdf", "Größe 100% 報告.pdf"},
		{document, "Makefile", "Makefile"},
		{document, `..\..//etc/a+b.txt`, "a+b.txt"},
		{document, "a\"; filename=\"b\r\nX: y\x00\xff.pdf", `a"; filename="bX: y.pdf`},
		{document, "invoice\u202efdp.exe", "invoicefdp.exe"},
		{document, strings.Repeat("ก", 200) + ".pdf", strings.Repeat("ก", 83) + ".pdf"},
		{document, "a." + strings.Repeat("b", 300), "a." + strings.Repeat("b", 253)},
		{image, "Lake.PNG", "Lake.PNG"},
		{image, "lake.html", "lake.html.png"},
		{image, strings.Repeat("a", 251) + ".bat", strings.Repeat("a", 251) + ".png"},
	} {
		a, _ := h.do("GET", c.url+"?name="+url.QueryEscape(c.name), nil)
		header := a.Header.Get("Content-Disposition")
		_, params, err := mime.ParseMediaType(header)
		if err != nil || params["filename"] != c.want || strings.ContainsFunc(header, func(r rune) bool { return r > unicode.MaxASCII }) {
			t.Errorf("name %q: Content-Disposition is %q (%v), want the name %q", c.name, header, err, c.want)
		}
	}
	a, _ := h.do("GET", document+"?name=%C3%A4+b.pdf", nil)
	if got, want := a.Header.Get("Content-Disposition"), `attachment; filename="_ b.pdf"; filename*=UTF-8''%C3%A4%20b.pdf`; got != want {
		t.Errorf("Content-Disposition is %s, want %s", got, want)
	}
	if got := a.Header.Get("Access-Control-Expose-Headers"); !strings.Contains(got, "Content-Disposition") {
		t.Errorf("pages on other origins can read only the headers %q", got)
	}
}
