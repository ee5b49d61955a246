package linkpreview

import (
	"bytes"
	"image"
	"image/draw"
	"image/jpeg"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestUsualKindsOfPage(t *testing.T) {
	const title, picture = "<title>News</title>", `<meta property="og:image" content="/a/p.png">`
	const graph = `<meta property="og:title" content="News">` + picture
	refresh := func(content string) string { return `<meta http-equiv="Refresh" content="` + content + `">` }
	linked := func(data string) string { return `<script type="application/ld+json">` + data + "</script>" }
	file := noise(t, 8, 8)
	for name, c := range map[string]struct{ page, title string }{
		"after the head": {"<title>Site</title></head><body><script>" + strings.Repeat(" ", 1<<20) + "</script>" + graph, "News"},
		"icons":          {"</head><svg><title>Menu</title></svg><svg><title/></svg><svg/>" + title + picture, "News"},
		"Twitter":        {`<meta name="twitter:title" content="News"><meta name="twitter:image:src" value="a/p.png">`, "News"},
		"secure URL":     {title + `<meta property="og:image:secure_url" content="//news.example/a/p.png">`, "News"},
		"microdata":      {`<meta itemprop="name" content="News"><link itemprop="thumbnailUrl" href="/a/p.png">`, "News"},
		"base":           {title + `<base href="/a/"><link rel="image_src" href="p.png">`, "News"},
		"touch icon":     {title + `<meta property="og:image" content="data:,"><link rel="apple-touch-icon" href="/a/p.png">`, "News"},
		"JSON-LD": {
			linked("{") + linked(`{"@graph":[{"@type":"Person","image":"me"},{"headline":"News","image":[{"url":"a/p.png"}]}]}`),
			"News",
		},
		"escaped twice": {"<title>&amp;quot;A&amp;#39;s&amp;quot; &amp;copy=1</title>" + picture, `"A's" &copy=1`},

		"refresh":             {"<title>Redirecting</title>" + refresh("0; URL='/target'"), "News"},
		"refresh without url": {refresh("1,target"), "News"},
		"refresh to an image": {refresh("0;url=/a/p.png"), "p.png"},
		"late refresh":        {title + picture + refresh("300;url=/login"), "News"},
		"reload":              {title + picture + refresh("5;url=/#top"), "News"},
		"noscript":            {title + picture + "<noscript>" + refresh("0;url=/login") + "</noscript>", "News"},
	} {
		n := newNetwork(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/a/p.png" {
				_, _ = w.Write(file)
			} else {
				writePage(w, map[string]string{"/": c.page, "/target": graph}[r.URL.Path])
			}
		})
		if card := n.card(t, siteURL); card.Title != c.title || card.Image == nil || card.URL != siteURL {
			t.Errorf("%s: got %q and an image of %d bytes for %s", name, card.Title, len(card.Image), card.URL)
		}
	}
}

func TestRefreshesAreGuardedAndLimited(t *testing.T) {
	for _, target := range []string{"http://denied.example/", "deeper/"} {
		newNetwork(t, Options{Deny: []string{"denied.example"}}, func(w http.ResponseWriter, _ *http.Request) {
			writePage(w, `<title>Redirecting</title><meta http-equiv="refresh" content="0;url=`+target+`">`)
		}).refuses(t, siteURL)
	}
}

// cameraPhoto returns a black JPEG whose stored top left quarter is white. Its Exif has the bytes of a progressive frame's marker.
func cameraPhoto(t *testing.T, width, height int, orientation byte) []byte {
	t.Helper()
	picture := image.NewRGBA(image.Rect(0, 0, width, height))
	draw.Draw(picture, image.Rect(0, 0, width/2, height/2), image.White, image.Point{}, draw.Src)
	var file bytes.Buffer
	if err := jpeg.Encode(&file, picture, nil); err != nil {
		t.Fatal(err)
	}
	exif := "\xff\xd8\xff\xe1\x00\x24Exif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00"
	return slices.Concat([]byte(exif), []byte{orientation, 0, 0, 0, 0, 0, 0, 0xff, 0xc2}, file.Bytes()[2:])
}

func TestPhotosAreUpright(t *testing.T) {
	for orientation, white := range map[byte]image.Point{
		1: {2, 2}, 2: {61, 2}, 3: {61, 29}, 4: {2, 29}, 5: {2, 20}, 6: {29, 20}, 7: {29, 61}, 8: {2, 61}, 9: {2, 2},
	} {
		shown, err := jpeg.Decode(bytes.NewReader(serveImage(t, "", cameraPhoto(t, 64, 32, orientation)).card(t, siteURL).Image))
		if err != nil {
			t.Fatal(err)
		}
		if red, _, _, _ := shown.At(white.X, white.Y).RGBA(); red < 0xc000 {
			t.Errorf("orientation %d: %v of %v is not white", orientation, white, shown.Bounds())
		}
	}
}

func TestPhotoOfAPhoneFits(t *testing.T) {
	file := append(cameraPhoto(t, 4032, 3024, 6), make([]byte, 6<<20)...)
	if serveImage(t, "", file).card(t, siteURL).Image == nil {
		t.Error("the card has no image")
	}
}
