package bench

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/parleychat/parley/wire"
)

// Files are those that messages show.
type Files struct {
	Share   float64 `yaml:"share"`   // of the messages that show one
	Sizes   []int   `yaml:"sizes"`   // bytes; each is as likely
	Fetched float64 `yaml:"fetched"` // share of those who receive such a message and fetch the file
}

// fileMax is the largest file.
const fileMax = 8 << 20

func (f *Files) check() (wrong string) {
	if f.Share < 0 || f.Share > 1 || f.Fetched < 0 || f.Fetched > 1 {
		return "files: share and fetched must be between 0 and 1"
	}
	if f.Share > 0 && len(f.Sizes) == 0 {
		return "files: no sizes given"
	}
	for _, size := range f.Sizes {
		if size < BodyMin || size > fileMax {
			return fmt.Sprintf("files: a size of %d bytes is outside %d..%d", size, BodyMin, fileMax)
		}
	}
	return ""
}

// file is one on its way. The sender's is known by its number; the recipient's by what the
// server calls it.
type file struct {
	place  int32
	number uint32 // of the sender's files, from 1 on
	media  []byte
	since  time.Duration // when it was to be sent, or was heard of
}

// transfers is how many files a process has on their way at once: more than the server takes,
// so that it is never the harness for which they wait.
const transfers = 256

// newTransfers is for files alone, so that a slow one holds up nothing else.
func newTransfers(trust *tls.Config) *http.Client {
	t := &http.Transport{MaxConnsPerHost: transfers, MaxIdleConnsPerHost: transfers, TLSClientConfig: trust}
	return &http.Client{Transport: t, Timeout: time.Minute}
}

// fileNoise is the share of files that do not compress: pictures and sounds are packed already.
const fileNoise = 1

// content is what a file holds: a body as those of messages, so that whoever fetches it
// knows that it is the right one.
func (u *user) content(f *file) []byte {
	s := stamp{u.run.id, uint32(u.rooms[f.place]), uint32(u.index), f.number, 0}
	size := u.run.fileSize(s)
	return s.append(make([]byte, 0, size), size, fileNoise)
}

// fileSize is how long the file with that stamp is.
func (r *run) fileSize(s stamp) int {
	sizes := r.Scenario.Files.Sizes
	return sizes[mix(uint64(s.sender)<<32|uint64(s.number))%uint64(len(sizes))]
}

// chance is true in such a share of the cases.
func (u *user) chance(share float64) bool {
	return share > 0 && float64(u.random.Uint64()>>11)/(1<<53) < share
}

// attach asks for a ticket for a new file, which a message is to show.
func (u *user) attach(b *batch, place int32, intended time.Duration) error {
	u.files++
	return u.request(b, slot{kind: slotUpload, file: &file{place: place, number: u.files, since: intended}})
}

// attached sends the messages whose files are there. They were to be sent when their files
// were: whatever kept those waiting is in the figures.
func (u *user) attached(b *batch) error {
	for _, f := range u.stored {
		u.places[f.place].number++
		if err := u.request(b, slot{kind: slotSend, place: f.place, number: u.places[f.place].number, intended: f.since, file: f}); err != nil {
			return err
		}
	}
	u.stored = u.stored[:0]
	return nil
}

// see has him fetch the file that a message shows, if he is one who does.
func (u *user) see(p int32, m *wire.Message, now time.Duration) {
	if len(m.Media) > 0 && u.chance(u.run.Scenario.Files.Fetched) {
		u.fetching++
		u.fetches = append(u.fetches, &file{place: p, media: bytes.Clone(m.Media[0]), since: now})
	}
}

// fetch asks for tickets for the files that he wants to see.
func (u *user) fetch(b *batch) error {
	for _, f := range u.fetches {
		if err := u.request(b, slot{kind: slotDownload, file: f}); err != nil {
			return err
		}
	}
	u.fetches = u.fetches[:0]
	return nil
}

// transfer puts or gets the file of a request for a ticket. The ticket is valid until the
// next read.
func (u *user) transfer(s *slot, ticket *wire.Ticket) {
	where := strings.Clone(ticket.Url)
	if s.kind == slotUpload {
		s.file.media = bytes.Clone(ticket.Media)
		u.put(s.file, where)
	} else {
		u.get(s.file, where)
	}
}

// put brings a file to where its ticket says. Then its message is sent.
func (u *user) put(f *file, where string) {
	body := u.content(f)
	u.run.living.Go(func() {
		_, err := u.run.transfer(http.MethodPut, where, body)
		u.mu.Lock()
		defer u.mu.Unlock()
		if err != nil {
			u.inFlight--
			u.run.flaws.add(newFlaw(lost, "user %d: upload: %v", u.index, err))
			return
		}
		now := u.run.now()
		u.tally.filesPut++
		u.run.asides.record(asidePut, now-f.since)
		u.stored = append(u.stored, f)
		u.proceed(now)
	})
}

// get brings a file from where its ticket says, and looks whether it is the right one.
func (u *user) get(f *file, where string) {
	u.run.living.Go(func() {
		got, err := u.run.transfer(http.MethodGet, where, nil)
		u.mu.Lock()
		defer u.mu.Unlock()
		u.fetching--
		switch {
		case err != nil:
			u.run.flaws.add(newFlaw(lost, "user %d: download: %v", u.index, err).at(u, f.place))
		case got.differs || got.stamp.run != u.run.id || int32(got.stamp.conversation) != u.rooms[f.place] || got.size != u.run.fileSize(got.stamp):
			u.run.flaws.add(newFlaw(altered, "file %x: the %d bytes downloaded differ from the upload", f.media, got.size).at(u, f.place))
		default:
			u.tally.filesGot++
			u.run.asides.record(asideGet, u.run.now()-f.since)
		}
		u.proceed(u.run.now())
	})
}

// transferMax is how long a file may take, with all tries.
const transferMax = 2 * time.Minute

// transfer puts or gets a file, again and again while the server has no room or is away.
func (r *run) transfer(method, where string, body []byte) (*fileCheck, error) {
	address, err := r.httpURL(where)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, transferMax)
	defer cancel()
	for wait := redialMin; ; wait = min(2*wait, redialMax) {
		got, again, err := r.transferOnce(ctx, method, address, body)
		if !again || ctx.Err() != nil {
			return got, err
		}
		select {
		case <-ctx.Done():
			return nil, errors.Join(err, context.Cause(ctx))
		case <-time.After(wait):
		}
	}
}

// transferOnce reports whether it may be tried again.
func (r *run) transferOnce(ctx context.Context, method, address string, body []byte) (got *fileCheck, again bool, err error) {
	q, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, false, err
	}
	q.Header.Set("Content-Type", fileType)
	a, err := r.files.Do(q)
	if err != nil {
		return nil, true, err
	}
	defer a.Body.Close()
	switch a.StatusCode {
	case http.StatusOK, http.StatusCreated:
		got, err = checkFile(a.Body)
		return got, err != nil, err
	case http.StatusConflict, http.StatusServiceUnavailable, http.StatusInsufficientStorage, http.StatusBadGateway:
		again = true
	}
	reason, _ := io.ReadAll(io.LimitReader(a.Body, tailMax))
	return nil, again, fmt.Errorf("%s: %.200s", a.Status, reason)
}

// fileType is what files are uploaded as: the server looks into no other.
const fileType = "application/octet-stream"

// httpURL is the address of something that the server names on its sockets.
func (r *run) httpURL(where string) (string, error) {
	base, err := url.Parse(r.URL)
	if err != nil {
		return "", err
	}
	base.Scheme = map[string]string{"ws": "http", "wss": "https"}[base.Scheme]
	to, err := base.Parse(where)
	if err != nil {
		return "", err
	}
	return to.String(), nil
}

// uploadOf is the request for a ticket.
func (u *user) uploadOf(f *file) *wire.Upload {
	content := u.content(f)
	digest := sha256.Sum256(content)
	return &wire.Upload{Conversation: u.conversation(f.place).id[:], Size: uint64(len(content)), Type: fileType, Sha256: digest[:]}
}
