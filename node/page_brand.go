package node

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image/png"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// BrandConfig is the operator's identity in the messenger. Empty fields keep Parley's.
type BrandConfig struct {
	Name     string // up to 60 characters
	LogoFile string // a PNG or SVG image of up to 1 MiB, read at the start
	Color    string // such as #5b3cc4; the messenger adjusts its lightness for contrast
}

const (
	brandNameMax = 60
	logoBytesMax = 1 << 20
)

var brandColor = regexp.MustCompile(`^(#[0-9A-Fa-f]{6})?$`)

// logo is the image of BrandConfig.LogoFile.
type logo struct {
	path  string // in the page; it changes with the content
	sizes string // as in a web app manifest
	body  []byte
}

// load checks the settings and reads the logo, whose path is empty if there is none.
func (b BrandConfig) load() (logo, error) {
	switch {
	case utf8.RuneCountInString(b.Name) > brandNameMax || !utf8.ValidString(b.Name) || strings.ContainsFunc(b.Name, unicode.IsControl):
		return logo{}, fmt.Errorf("--brand-name (%.80q) must be one line of at most %d characters", b.Name, brandNameMax)
	case !brandColor.MatchString(b.Color):
		return logo{}, fmt.Errorf(`--brand-color (%.80q) must have the form "#5b3cc4"`, b.Color)
	case b.LogoFile == "":
		return logo{}, nil
	}
	l, err := readLogo(b.LogoFile)
	if err != nil {
		return logo{}, fmt.Errorf("--brand-logo: %w", err)
	}
	return l, nil
}

func readLogo(name string) (logo, error) {
	f, err := os.Open(name)
	if err != nil {
		return logo{}, err
	}
	defer func() { _ = f.Close() }()
	body, err := io.ReadAll(io.LimitReader(f, logoBytesMax+1))
	if err != nil {
		return logo{}, err
	}
	if len(body) > logoBytesMax {
		return logo{}, fmt.Errorf("%s is larger than 1 MiB", name)
	}
	sum := sha256.Sum256(body)
	path := fmt.Sprintf("assets/logo-%x", sum[:8])
	if c, err := png.DecodeConfig(bytes.NewReader(body)); err == nil {
		return logo{path + ".png", fmt.Sprintf("%dx%d", c.Width, c.Height), body}, nil
	}
	if utf8.Valid(body) && bytes.Contains(body, []byte("<svg")) {
		return logo{path + ".svg", "any", body}, nil
	}
	return logo{}, fmt.Errorf("%s is not a PNG or SVG image", name)
}
