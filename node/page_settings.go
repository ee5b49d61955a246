package node

import (
	"cmp"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"

	"github.com/parleychat/parley/web"
)

// pageSettings is what index.html tells the messenger; see web/src/settings.ts.
type pageSettings struct {
	Name         string    `json:"name,omitempty"`
	Logo         string    `json:"logo,omitempty"`
	Color        string    `json:"color,omitempty"`
	SubjectClaim string    `json:"subjectClaim,omitempty"`
	OIDC         *pageOIDC `json:"oidc,omitempty"`
}

type pageOIDC struct {
	Issuer       string `json:"issuer"`
	ClientID     string `json:"clientId"`
	Scope        string `json:"scope,omitempty"`
	SkipConsent  bool   `json:"skipConsent,omitempty"`
	NameClaim    string `json:"nameClaim,omitempty"`
	PictureClaim string `json:"pictureClaim,omitempty"`

	Relay          bool   `json:"relay,omitempty"`
	ModeratorClaim string `json:"moderatorClaim,omitempty"`
}

// pageOIDC returns the settings of a page that signs in as a client.
func (c *Config) pageOIDC(clientID string) *pageOIDC {
	o := &pageOIDC{
		Issuer: c.Issuer, ClientID: clientID, Scope: strings.Join(c.OIDC.Scopes, " "), SkipConsent: c.OIDC.SkipConsent,
		NameClaim: c.NameClaim, PictureClaim: c.PictureClaim, Relay: clientID == c.OIDC.ClientID && c.OIDC.ClientSecret != "",
	}
	if clientID == c.Moderators.ClientID {
		o.ModeratorClaim = c.Moderators.Claim
	}
	return o
}

// tag returns the element that carries the settings.
func (s pageSettings) tag() string {
	settings, _ := json.Marshal(s) // strings always encode
	return `<meta name="parley-settings" content="` + html.EscapeString(string(settings)) + `">`
}

var (
	iconLink      = regexp.MustCompile(`<link rel="icon"[^>]*>`)
	touchIconLink = regexp.MustCompile(`<link rel="apple-touch-icon"[^>]*>`)
)

// messenger returns the messenger's files with the operator's settings. providerOrigins
// is called for each load of the page, and only with OpenID Connect.
func (c *Config) messenger(providerOrigins func() []string) *page {
	p := newPage(web.Files(), c.Login)
	if c.liveKit != nil {
		p.mediaOrigin = c.liveKit.Origin()
	}
	s := pageSettings{Name: c.Brand.Name, Logo: c.logo.path, Color: c.Brand.Color, SubjectClaim: c.SubjectClaim}
	if o := &c.OIDC; o.ClientID != "" {
		s.OIDC = c.pageOIDC(o.ClientID)
		p.providerOrigins = providerOrigins
	}
	if c.Moderators.enabled() {
		tag := pageSettings{OIDC: c.pageOIDC(c.Moderators.ClientID)}.tag()
		p.put(consoleIndex, []byte(strings.Replace(string(p.body(consoleIndex)), "</head>", tag+"</head>", 1)))
		p.providerOrigins = providerOrigins
	}
	if s == (pageSettings{}) {
		return p
	}
	p.put("index.html", brandedIndex(string(p.body("index.html")), s))
	p.put("manifest.webmanifest", brandedManifest(p.body("manifest.webmanifest"), c.Brand, c.logo))
	if s.Logo != "" {
		p.put(s.Logo, c.logo.body)
	}
	return p
}

// put adds or replaces a file.
func (p *page) put(name string, body []byte) {
	form := tagged(body)
	p.files[name] = &file{plain: func() (encoded, error) { return form, nil }, kind: kindOf(name), forever: hashed.MatchString(name)}
}

func brandedIndex(index string, s pageSettings) []byte {
	if s.Logo != "" {
		index = iconLink.ReplaceAllLiteralString(index, `<link rel="icon" href="./`+s.Logo+`">`)
	}
	if strings.HasSuffix(s.Logo, ".png") { // iOS takes no SVG
		index = touchIconLink.ReplaceAllLiteralString(index, `<link rel="apple-touch-icon" href="./`+s.Logo+`">`)
	}
	name := html.EscapeString(cmp.Or(s.Name, "Parley"))
	return []byte(strings.NewReplacer(
		"<title>Parley<", "<title>"+name+"<",
		"use Parley.", "use "+name+".",
		"</head>", s.tag()+"</head>",
	).Replace(index))
}

func brandedManifest(original []byte, b BrandConfig, l logo) []byte {
	var m map[string]any
	if err := json.Unmarshal(original, &m); err != nil {
		panic(fmt.Errorf("node: embedded web manifest: %w", err)) // it was whole when it was built
	}
	if b.Name != "" {
		m["name"], m["short_name"] = b.Name, b.Name
	}
	if b.Color != "" {
		m["theme_color"] = b.Color
	}
	if l.path != "" {
		m["icons"] = []map[string]string{{"src": l.path, "sizes": l.sizes, "type": kindOf(l.path)}}
	}
	body, _ := json.Marshal(m) // it came from JSON
	return body
}

// allowProvider lets the page call the identity provider, which discovery may name only after the start.
func (p *page) allowProvider(h http.Header) {
	const header, directive = "Content-Security-Policy", "connect-src "
	if p.providerOrigins != nil {
		h.Set(header, strings.Replace(h.Get(header), directive, directive+strings.Join(p.providerOrigins(), " ")+" ", 1))
	}
}

// allowCalls lets the page reach LiveKit, and limits capture to the page's own origin.
func (p *page) allowCalls(h http.Header) {
	const header, afterConnect = "Content-Security-Policy", "; frame-ancestors"
	if p.mediaOrigin != "" {
		h.Set(header, strings.Replace(h.Get(header), afterConnect, " "+p.mediaOrigin+afterConnect, 1))
		h.Set("Permissions-Policy", "camera=(self), microphone=(self), display-capture=(self)")
	}
}
