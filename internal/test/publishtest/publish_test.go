package publishtest

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// workspace is a home directory with a small dist/ of version 99.0.0. Its commands get none of the user's credentials.
type workspace struct {
	t   *testing.T
	dir string
	env []string
}

func newWorkspace(t *testing.T) *workspace {
	testenv.LongOnly(t)
	dir := t.TempDir()
	w := &workspace{t, dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "DIST=" + filepath.Join(dir, "dist")}}
	w.shell(`mkdir -p dist package parley-swift
		for name in client react; do
			echo '{"name": "@parleychat/'$name'", "version": "99.0.0"}' >package/package.json
			tar -czf dist/parleychat-$name-99.0.0.tgz package
		done
		touch parley-swift/Package.swift
		tar -czf dist/parley-swift_99.0.0.tar.gz parley-swift
		group=parley-maven/io/github/parleychat
		mkdir -p $group/parley-{mls,android}/99.0.0
		touch $group/parley-mls/99.0.0/parley-mls-99.0.0.{pom,jar} $group/parley-android/99.0.0/parley-android-99.0.0.{pom,aar}
		tar -czf dist/parley-kotlin_99.0.0.tar.gz parley-maven
		wheel=parleychat_server-99.0.0
		mkdir $wheel.dist-info
		printf 'Name: parleychat-server\nRequires-Python: >=3.11\n\nThe text\n' >$wheel.dist-info/METADATA
		python3 -m zipfile --create dist/$wheel-py3-none-any.whl $wheel.dist-info
		cd dist && sha256sum *gz *.whl >checksums.txt`)
	return w
}

func (w *workspace) shell(script string) string {
	w.t.Helper()
	cmd := exec.CommandContext(w.t.Context(), "bash", "-ec", script)
	cmd.Dir, cmd.Env = w.dir, w.env
	out, err := server.Output(cmd)
	check(w.t, err)
	return out
}

// publish runs a script, whose output must contain want.
func (w *workspace) publish(name string, succeeds bool, want string) {
	w.t.Helper()
	cmd := exec.CommandContext(w.t.Context(), "../../../scripts/publish/"+name+".sh", "v99.0.0")
	cmd.Env = w.env
	if out, err := cmd.CombinedOutput(); (err == nil) != succeeds || !strings.Contains(string(out), want) {
		w.t.Fatalf("%s.sh: %v, want %q in:\n%s", name, err, want, out)
	}
}

// registry serves one request at a time, and returns its URL.
func registry(t *testing.T, handler http.HandlerFunc) string {
	var mu sync.Mutex
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		handler(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestSwift(t *testing.T) {
	w := newWorkspace(t)
	w.shell("git init --quiet --bare --initial-branch=main swift.git")
	w.env = append(w.env, "SWIFT_REPOSITORY="+filepath.Join(w.dir, "swift.git"))
	w.publish("swift", true, "")
	w.publish("swift", true, "already published")
	if got := w.shell("cd swift.git; git ls-tree --name-only 99.0.0; git rev-list --count main"); got != "Package.swift\n1" {
		t.Errorf("the tag's files and the number of commits: %q", got)
	}
	w.shell("echo >>dist/parley-swift_99.0.0.tar.gz")
	w.publish("swift", false, "do not match checksums.txt")
}

func TestNPMContinuesAfterAFailure(t *testing.T) {
	w := newWorkspace(t)
	packages, refused := map[string][]byte{}, false
	url := registry(t, func(w http.ResponseWriter, r *http.Request) {
		stored, exists := packages[r.URL.Path]
		switch {
		case r.Method == http.MethodGet && exists:
			_, _ = w.Write(stored)
		case r.Method == http.MethodGet:
			http.NotFound(w, r)
		case exists || (len(packages) == 1 && !refused):
			refused = true
			http.Error(w, "{}", http.StatusForbidden)
		default:
			packages[r.URL.Path], _ = io.ReadAll(r.Body)
		}
	})
	npmrc := fmt.Sprintf("registry=%s/\n%s/:_authToken=test\nupdate-notifier=false\n", url, strings.TrimPrefix(url, "http:"))
	check(t, os.WriteFile(filepath.Join(w.dir, ".npmrc"), []byte(npmrc), 0o600))
	w.env = append(w.env, "GITHUB_ACTIONS=true", "PACKAGES=react")
	w.publish("npm", false, "cannot create @parleychat/react; publish it once by hand")
	w.env = w.env[:len(w.env)-2]
	w.publish("npm", false, "403")
	w.publish("npm", true, "@parleychat/client@99.0.0 is already published")
	w.publish("npm", true, "@parleychat/react@99.0.0 is already published")
}

func TestPyPI(t *testing.T) {
	w := newWorkspace(t)
	published := false
	url := registry(t, func(w http.ResponseWriter, r *http.Request) {
		_, token, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/pypi/parleychat-server/99.0.0/json" && published:
		case r.URL.Path != "/legacy/":
			http.NotFound(w, r)
		case token != "right":
			http.Error(w, "invalid token", http.StatusForbidden)
		default:
			published = r.FormValue("requires_python") == ">=3.11" && r.FormValue("description") == "The text" &&
				len(r.MultipartForm.File["content"]) == 1
		}
	})
	w.env = append(w.env, "PYPI_URL="+url, "PYPI_TOKEN=wrong")
	w.publish("pypi", false, "invalid token")
	w.env = append(w.env, "PYPI_TOKEN=right")
	w.publish("pypi", true, "")
	w.publish("pypi", true, "already published")
}

func TestMaven(t *testing.T) {
	w := newWorkspace(t)
	_, err := server.Output(exec.Command("../../../scripts/tools.sh", "gpg", "jdk"))
	check(t, err)
	uploads := 0
	url := registry(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer dXNlcjpwYXNz" {
			http.Error(w, "invalid token", http.StatusUnauthorized)
			return
		}
		switch r.Method + " " + strings.TrimPrefix(r.URL.Path, "/api/v1/publisher/") {
		case "GET published":
			_ = json.NewEncoder(w).Encode(map[string]bool{"published": uploads == 2})
		case "POST upload":
			uploads++
			if err := checkBundle(r); err != nil {
				t.Error(err)
			}
			_, _ = fmt.Fprint(w, uploads)
		case "POST status":
			state := map[string]string{"1": "FAILED", "2": "PUBLISHED"}[r.FormValue("id")]
			_ = json.NewEncoder(w).Encode(map[string]string{"deploymentState": state, "errors": "unknown public key"})
		default:
			http.NotFound(w, r)
		}
	})
	w.env = append(w.env, "MAVEN_CENTRAL_URL="+url, "MAVEN_CENTRAL_USERNAME=user", "MAVEN_CENTRAL_PASSWORD=wrong")
	w.publish("maven", false, "MAVEN_GPG_KEY is not set")
	key := w.shell(`trap 'gpgconf --kill gpg-agent' EXIT
		options='--batch --quiet --pinentry-mode loopback --passphrase phrase'
		gpg $options --quick-generate-key test@example.com ed25519
		gpg $options --armor --export-secret-keys`)
	w.env = append(w.env, "MAVEN_GPG_KEY="+key, "MAVEN_GPG_PASSPHRASE=phrase")
	w.publish("maven", false, "invalid token")
	w.env = append(w.env, "MAVEN_CENTRAL_PASSWORD=pass")
	w.publish("maven", false, "unknown public key")
	w.publish("maven", true, "")
	w.publish("maven", true, "already published")
}

// checkBundle requires the files that Maven Central does.
func checkBundle(r *http.Request) error {
	file, header, err := r.FormFile("bundle")
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	bundle, err := zip.NewReader(file, header.Size)
	if err != nil {
		return err
	}
	const mls, android = "parley-mls/99.0.0/parley-mls-99.0.0", "parley-android/99.0.0/parley-android-99.0.0"
	for _, artifact := range []string{
		mls + ".pom", mls + ".jar", mls + "-sources.jar", mls + "-javadoc.jar",
		android + ".pom", android + ".aar", android + "-sources.jar", android + "-javadoc.jar",
	} {
		for _, suffix := range []string{"", ".asc", ".md5", ".sha1"} {
			name := "io/github/parleychat/" + artifact + suffix
			if !slices.ContainsFunc(bundle.File, func(f *zip.File) bool { return f.Name == name }) {
				return fmt.Errorf("the bundle lacks %s", name)
			}
		}
	}
	return nil
}
