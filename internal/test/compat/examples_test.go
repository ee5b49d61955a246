package compat

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

var (
	goBlock        = regexp.MustCompile("(?msi)^ *```go(?:lang)?\\b[^\n]*\n(.*?)^ *```")
	fragmentMarker = regexp.MustCompile(`(?m)^\t+// (\S+\.md #\d+)$`)
	quotedURL      = regexp.MustCompile(`"\w+://[^"]*`)
)

// TestReleasedGoExamples puts the Go code of the latest release's user docs and examples into the module in
// testdata/outside, and runs that module's tests against the current packages and server.
func TestReleasedGoExamples(t *testing.T) {
	testenv.Require(t, "git", "tar")
	t.Parallel()
	const webhookSecret = "whsec_ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4"
	shopDir, webhooks := t.TempDir(), server.FreeAddress()
	must(t, os.WriteFile(filepath.Join(shopDir, "webhook.secret"), []byte(webhookSecret), 0o600))
	// The marketplace has its own server, because another example creates the same order.
	shop := serve(t, shopDir, "--webhook-url", "http://"+webhooks+"/", "--webhook-secret-file", filepath.Join(shopDir, "webhook.secret"),
		"--create-conversations", "backend", "--encrypt-conversations", "backend")
	dev := serve(t, t.TempDir())
	keyOf := func(s *api) string {
		return run(t, ".", "key", "create", "shop", "--data", s.Data, "--scope", "users,conversations,messages")
	}

	// The only changes to the released code: addresses, and a use of the two variables that a fragment leaves unused in an inner scope.
	adapt := func(name, code string) string {
		s := dev
		if path.Dir(name) == "examples/marketplace" {
			s = shop
		}
		code = strings.NewReplacer(
			"127.0.0.1:8080", s.Address,
			"127.0.0.1:3000", webhooks,
			"wss://chat.example.org", "ws://"+s.Address,
			"s3://bucket/cold?region=eu-central-1", "cold",
			"/var/backups/", "backups/",
			"c.MediaURL(ctx, none, media)", "c.MediaURL(ctx, none, media); use(url, err)",
			"case client.Received:", "case client.Received: use(e)",
		).Replace(code)
		for _, url := range quotedURL.FindAllString(code, -1) {
			if !strings.Contains(url, "://"+s.Address) {
				t.Fatalf("%s has the URL %s; replace it with a local one in this test", name, url[1:])
			}
		}
		return code
	}
	goTestOutside(t, outsideModule(t, adapt),
		"SERVER="+dev.Address, "PARLEY_KEY="+keyOf(dev), "SENDER="+dev.token(t, "eve"), "RECIPIENT="+dev.token(t, "finn"),
		"SHOP_SERVER="+shop.Address, "SHOP_KEY="+keyOf(shop), "SHOP_DIR="+shopDir, "WEBHOOK_SECRET="+webhookSecret)
}

// goTestOutside writes files to a new module, and runs the tests of all its packages without the network.
//
// The go command starts in this tree, with a copy of go.mod that adds the new module. That module still cannot import
// internal packages, and it shares this tree's compiled ones, which under -trimpath a replaced Parley would not.
func goTestOutside(t *testing.T, files map[string]string, env ...string) {
	t.Helper()
	const outside = "example.com/outside"
	dir, tested := t.TempDir(), make(map[string]bool)
	write := func(name, text string) {
		must(t, os.MkdirAll(filepath.Join(dir, path.Dir(name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for name, text := range files {
		write(name, text)
		pkg := path.Join(outside, path.Dir(name))
		tested[pkg] = tested[pkg] || strings.HasSuffix(name, "_test.go")
	}
	for pkg, ok := range tested {
		if !ok {
			t.Errorf("nothing runs %s; give it a test in the same directory of testdata/outside", pkg)
		}
	}
	mod, err := os.ReadFile(root + "/go.mod")
	must(t, err)
	sum, err := os.ReadFile(root + "/go.sum")
	must(t, err)
	write("go.mod", strings.Replace(string(mod), "module github.com/parleychat/parley", "module "+outside, 1))
	write("tree.mod", fmt.Sprintf("%s\nrequire %[2]s v0.0.0\nreplace %[2]s => %[3]q\n", mod, outside, dir))
	write("tree.sum", string(sum))
	args := []string{"test", "-modfile", dir + "/tree.mod", "-vet=off", "-count=1", "-ldflags=-s", "-timeout", testenv.Patience.String()}
	output(t, root, append(env, "GOPROXY=off", "GOWORK=off"), "go", slices.AppendSeq(args, maps.Keys(tested))...)
}

// outsideModule returns the files of testdata/outside with the released code added, by their paths in the module.
// A block of a page is either a whole program, which goes to a directory named after the page, or a fragment.
// A fragment replaces a comment with its page and its number among that page's Go blocks.
func outsideModule(t *testing.T, adapt func(name, code string) string) map[string]string {
	t.Helper()
	files, fragments := make(map[string]string), make(map[string]string)
	add := func(name, code string) {
		if _, ok := files[name]; ok {
			t.Fatalf("two files are named %s", name)
		}
		files[name] = code
	}
	for name, text := range readTree(t, checkOutLatest(t, "README.md", "docs/*.md", "examples/*.md", "examples/*.go", ":!docs/internals")) {
		if path.Ext(name) == ".go" {
			add(name, adapt(name, text))
			continue
		}
		for i, block := range goBlock.FindAllStringSubmatch(text, -1) {
			if code := adapt(name, block[1]); strings.Contains(code, "package main\n") {
				add(strings.TrimSuffix(name, ".md")+"/main.go", code)
			} else {
				fragments[fmt.Sprintf("%s #%d", name, i+1)] = code
			}
		}
	}
	version, _ := latest()
	for name, text := range readTree(t, "testdata/outside") {
		add(name, fragmentMarker.ReplaceAllStringFunc(text, func(marker string) string {
			id := fragmentMarker.FindStringSubmatch(marker)[1]
			code, ok := fragments[id]
			if !ok {
				t.Fatalf("testdata/outside/%s names %s, which is no fragment of %s, or is named twice", name, id, version)
			}
			delete(fragments, id)
			return code
		}))
	}
	if len(fragments) > 0 {
		t.Fatalf("no test in testdata/outside runs these fragments of %s: %q", version, slices.Sorted(maps.Keys(fragments)))
	}
	return files
}

// readTree returns the contents of all files below dir, by their relative paths.
func readTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(text)
		return err
	}))
	return files
}
