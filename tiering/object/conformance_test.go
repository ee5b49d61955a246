package object_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
)

// conformance is what every store has to pass. Each test has names of its own.
var conformance = map[string]func(t *testing.T, s object.Store){
	"Ranges": testRanges, "Replace": testReplace, "Names": testNames, "OneWins": testOneWins, "List": testList,
	"Large": testLarge, "Cancel": testCancel, "ShortBody": testShortBody, "Delete": testDelete, "Ended": testEnded,
}

func TestMemory(t *testing.T) { conform(t, object.NewMemory(time.Now)) }

func TestDirectory(t *testing.T) {
	s, err := object.Open("file://" + t.TempDir() + "/new/store")
	if err != nil {
		t.Fatal(err)
	}
	conform(t, s)
}

func conform(t *testing.T, s object.Store) {
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Run("all", func(t *testing.T) { // returns when all have ended
		for name, test := range conformance {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(t, s)
			})
		}
	})
}

func put(t *testing.T, s object.Store, name, text string) {
	t.Helper()
	info, err := s.Put(t.Context(), name, strings.NewReader(text), int64(len(text)), object.PutOptions{})
	if err != nil || info.Name != name || info.Size != int64(len(text)) {
		t.Fatalf("put %s: %+v, %v", name, info, err)
	}
}

func get(ctx context.Context, s object.Store, name string, offset, length int64) (string, error) {
	r, err := s.Get(ctx, name, offset, length)
	if err != nil {
		return "", err
	}
	b, err := io.ReadAll(r)
	return string(b), errors.Join(err, r.Close())
}

func names(t *testing.T, s object.Store, prefix string) (list []string) {
	t.Helper()
	for info, err := range s.List(t.Context(), prefix) {
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, info.Name)
	}
	return list
}

func testRanges(t *testing.T, s object.Store) {
	put(t, s, "ranges/empty", "")
	put(t, s, "ranges/text", "0123456789")
	for _, c := range []struct {
		name           string
		offset, length int64
		want           string
	}{
		{"empty", 0, -1, ""}, {"empty", 0, 0, ""}, {"empty", 0, 5, ""}, {"empty", 5, -1, ""},
		{"text", 0, -1, "0123456789"}, {"text", 0, 10, "0123456789"}, {"text", 0, 11, "0123456789"}, {"text", 0, 1, "0"},
		{"text", 0, 0, ""}, {"text", 4, 0, ""}, {"text", 4, 3, "456"}, {"text", 4, -1, "456789"}, {"text", 9, 5, "9"},
		{"text", 10, -1, ""}, {"text", 10, 1, ""}, {"text", 1 << 40, -1, ""}, {"text", 1 << 40, 3, ""},
	} {
		if got, err := get(t.Context(), s, "ranges/"+c.name, c.offset, c.length); got != c.want || err != nil {
			t.Errorf("%s from %d, %d bytes: %q, %v, want %q", c.name, c.offset, c.length, got, err, c.want)
		}
	}
	if _, err := s.Get(t.Context(), "ranges/text", -1, 2); err == nil {
		t.Error("a range from -1 is read")
	}
	for _, length := range []int64{-1, 0, 3} {
		if _, err := s.Get(t.Context(), "ranges/none", 0, length); !errors.Is(err, object.ErrNotFound) {
			t.Errorf("%d bytes of what is not there: %v", length, err)
		}
	}
}

func testReplace(t *testing.T, s object.Store) {
	before := time.Now().Add(-2 * time.Minute) // clocks differ
	for _, text := range []string{"first", "the second", ""} {
		put(t, s, "replace/a", text)
		if got, err := get(t.Context(), s, "replace/a", 0, -1); got != text || err != nil {
			t.Errorf("%q, %v, want %q", got, err, text)
		}
		info, err := s.Stat(t.Context(), "replace/a")
		if err != nil || info.Name != "replace/a" || info.Size != int64(len(text)) || info.Time.Before(before) || time.Until(info.Time) > time.Minute {
			t.Errorf("%+v, %v", info, err)
		}
	}
	if _, err := s.Stat(t.Context(), "replace/b"); !errors.Is(err, object.ErrNotFound) {
		t.Errorf("stat of what is not there: %v", err)
	}
}

func testNames(t *testing.T, s object.Store) {
	ctx, body := t.Context(), strings.NewReader("x")
	for _, name := range []string{
		"", "/", "/etc/passwd", "names/", "names//a", ".", "..", "../a", "names/../../a", "names/./a", ".partial/a", "names/.a",
		`names\a`, "names/a b", "names/a\x00", "names/ä", "names/a\n", "names/%2e%2e", "names/\xff", "names/a?b", "names/a#b", "C:a",
		"names/" + strings.Repeat("a", 201), strings.Repeat("abcdefghi/", 52) + "a",
	} {
		_, put := s.Put(ctx, name, body, 1, object.PutOptions{})
		_, get := s.Get(ctx, name, 0, -1)
		_, stat := s.Stat(ctx, name)
		for call, err := range map[string]error{"put": put, "get": get, "stat": stat, "delete": s.Delete(ctx, name)} {
			if !errors.Is(err, object.ErrName) {
				t.Errorf("%s %.40q: %v", call, name, err)
			}
		}
	}
	good := []string{"names/-_=.A0", "names/" + strings.Repeat("a", 200), "names/a..", "names/con/nul.txt", "names" + strings.Repeat("/b", 200)}
	for _, name := range good {
		put(t, s, name, name)
		if got, err := get(ctx, s, name, 0, -1); got != name || err != nil {
			t.Errorf("%.40s: %.40s, %v", name, got, err)
		}
	}
	slices.Sort(good)
	if got := names(t, s, "names"); !slices.Equal(got, good) {
		t.Errorf("names = %.300q", got)
	}
	for _, prefix := range []string{"../", "/", "names/../", "names//", ".partial/", "names/\x00", "names/%"} {
		for info, err := range s.List(ctx, prefix) {
			t.Errorf("list of %q: %v, %v", prefix, info.Name, err)
		}
	}
}

// testOneWins: of several who put a name at once, one does, and all read what he put.
func testOneWins(t *testing.T, s object.Store) {
	defer strict.Check(t)
	for round := range 5 {
		name := fmt.Sprintf("wins/%d", round)
		var g sync.WaitGroup
		var mu sync.Mutex
		var winners []string
		for i := range 8 {
			g.Go(func() {
				text := fmt.Sprintf("writer %d", i)
				_, err := s.Put(t.Context(), name, strings.NewReader(text), int64(len(text)), object.PutOptions{IfAbsent: true})
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					winners = append(winners, text)
				} else if !errors.Is(err, object.ErrExists) {
					t.Errorf("%s: %v", text, err)
				}
			})
		}
		g.Wait()
		if got, err := get(t.Context(), s, name, 0, -1); len(winners) != 1 || got != winners[0] || err != nil {
			t.Errorf("%s: %q, %v; winners %q", name, got, err, winners)
		}
	}
}

// testList: more than a page of S3, in the order of the names' bytes, where "-" and "." come
// before "/".
func testList(t *testing.T, s object.Store) {
	want := []string{"list/a-b", "list/a.b", "list/a/b", "list/a0"}
	for i := range 1100 {
		want = append(want, fmt.Sprintf("list/many/%04d", i))
	}
	var g sync.WaitGroup
	next := make(chan string)
	for range 8 {
		g.Go(func() {
			for name := range next {
				if _, err := s.Put(t.Context(), name, strings.NewReader(name), int64(len(name)), object.PutOptions{}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for _, name := range want {
		next <- name
	}
	close(next)
	g.Wait()
	for _, c := range []struct {
		prefix string
		want   []string
	}{
		{"list/", want}, {"list/a", want[:4]}, {"list/a/", want[2:3]}, {"list/many/010", want[104:114]}, {"list/many/0100", want[104:105]}, {"list/none", nil},
	} {
		if got := names(t, s, c.prefix); !slices.Equal(got, c.want) {
			t.Errorf("%s: %d names, want %d: %.200q", c.prefix, len(got), len(c.want), got)
		}
	}
	for info, err := range s.List(t.Context(), "list/a0") {
		if err != nil || info.Size != 7 || info.Time.IsZero() {
			t.Errorf("%+v, %v", info, err)
		}
	}
	for range s.List(t.Context(), "list/") {
		break // and nothing is left behind
	}
}

// made is an object of any size: its bytes follow from where they stand.
type made struct{ block []byte }

func newMade() *made {
	block := make([]byte, 1<<20-3)
	for i, sum := 0, [32]byte{}; i < len(block); i += copy(block[i:], sum[:]) {
		sum = sha256.Sum256(sum[:])
	}
	return &made{block}
}

func (m *made) ReadAt(p []byte, off int64) (int, error) {
	for n := 0; n < len(p); {
		n += copy(p[n:], m.block[(off+int64(n))%int64(len(m.block)):])
	}
	return len(p), nil
}

// same reads an object to its end, and says where it is another than m.
func same(r io.Reader, m *made, size int64) error {
	got, want := make([]byte, 1<<20), make([]byte, 1<<20)
	for at := int64(0); ; {
		n, err := io.ReadFull(r, got)
		_, _ = m.ReadAt(want[:n], at)
		if !bytes.Equal(got[:n], want[:n]) {
			return fmt.Errorf("another byte behind %d", at)
		}
		at += int64(n)
		switch {
		case err == nil:
		case (err == io.EOF || err == io.ErrUnexpectedEOF) && at == size:
			return nil
		default:
			return fmt.Errorf("ended at %d of %d: %w", at, size, err)
		}
	}
}

const largeSize = 100<<20 + 7

func testLarge(t *testing.T, s object.Store) {
	m := newMade()
	if _, err := s.Put(t.Context(), "large/a", m, largeSize, object.PutOptions{IfAbsent: true}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Put(t.Context(), "large/a", m, largeSize, object.PutOptions{IfAbsent: true}); !errors.Is(err, object.ErrExists) {
		t.Errorf("a second put: %v", err)
	}
	r, err := s.Get(t.Context(), "large/a", 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(same(r, m, largeSize), r.Close()); err != nil {
		t.Error(err)
	}
	part := make([]byte, 1000)
	_, _ = m.ReadAt(part, 64<<20-500)
	if got, err := get(t.Context(), s, "large/a", 64<<20-500, 1000); got != string(part) || err != nil {
		t.Errorf("a range of %d bytes is another, %v", len(got), err)
	}
}

// trap calls spring when bytes behind a place are read.
type trap struct {
	io.ReaderAt
	at     int64
	spring func()
}

func (c *trap) ReadAt(p []byte, off int64) (int, error) {
	if off+int64(len(p)) > c.at {
		c.spring()
	}
	return c.ReaderAt.ReadAt(p, off)
}

func testCancel(t *testing.T, s object.Store) {
	put(t, s, "cancel/old", "old")
	for _, name := range []string{"cancel/new", "cancel/old"} {
		ctx, cancel := context.WithCancel(t.Context())
		if _, err := s.Put(ctx, name, &trap{newMade(), 10 << 20, cancel}, 20<<20, object.PutOptions{}); !errors.Is(err, context.Canceled) {
			t.Errorf("put of %s: %v", name, err)
		}
	}
	if got := names(t, s, "cancel/"); !slices.Equal(got, []string{"cancel/old"}) {
		t.Errorf("names = %q", got)
	}
	if got, err := get(t.Context(), s, "cancel/old", 0, -1); got != "old" || err != nil {
		t.Errorf("%.10q, %v", got, err)
	}
}

func testShortBody(t *testing.T, s object.Store) {
	if _, err := s.Put(t.Context(), "short/a", strings.NewReader("four"), 5, object.PutOptions{}); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("put: %v", err)
	}
	if got := names(t, s, "short/"); got != nil {
		t.Errorf("names = %q", got)
	}
}

func testDelete(t *testing.T, s object.Store) {
	put(t, s, "delete/a/b", "x")
	for _, name := range []string{"delete/a/b", "delete/a/b", "delete/a", "delete/none/b"} {
		if err := s.Delete(t.Context(), name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := s.Get(t.Context(), "delete/a/b", 0, -1); !errors.Is(err, object.ErrNotFound) {
		t.Errorf("get: %v", err)
	}
	if got := names(t, s, "delete/"); got != nil {
		t.Errorf("names = %q", got)
	}
	put(t, s, "delete/a/b", "y")
}

// testEnded: with a context that has ended, nothing is done.
func testEnded(t *testing.T, s object.Store) {
	put(t, s, "ended/a", "x")
	ctx, cancel := context.WithCancel(t.Context())
	r, err := s.Get(ctx, "ended/a", 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	_, get := s.Get(ctx, "ended/a", 0, -1)
	_, stat := s.Stat(ctx, "ended/a")
	_, put := s.Put(ctx, "ended/b", strings.NewReader("x"), 1, object.PutOptions{})
	var list error
	for _, err := range s.List(ctx, "ended/") {
		list = err
	}
	for call, err := range map[string]error{"get": get, "stat": stat, "put": put, "list": list, "delete": s.Delete(ctx, "ended/a")} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", call, err)
		}
	}
	if got := names(t, s, "ended/"); !slices.Equal(got, []string{"ended/a"}) {
		t.Errorf("names = %q", got)
	}
}
