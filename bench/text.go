package bench

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"sync"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/offheap"
)

// The text of the load looks like a chat's to whoever stores or compresses it:
// words of a vocabulary of 30,000 by Zipf's law, sentences with capitals and
// punctuation, now and then a number, a name, a link or an emoji, lengths that
// are lognormal, and one message in eight one of a few short answers. The order
// of words is random, so that it compresses a little worse than real text.
const (
	vocabularySize = 30_000
	wordExponent   = 1.05 // of Zipf's law, with wordOffset
	wordOffset     = 2.7
	cannedShare    = 0.12
	bodyMean       = 151 // bytes, of all messages
	bodySigma      = 0.8 // of the logarithm of a length that is not canned
	bodyLongest    = 4000
)

// canned are short answers that everybody gives.
var canned = []string{
	"ok", "Ok", "yes", "no", "thanks", "thank you!", "👍", "😂", "lol", "haha", "on my way", "sure", "good night",
	"see you", "done", "really?", "what?", "❤️", "no problem", "good morning", "I know", "call me", "not yet", "where are you?",
}

var emoji = []string{"😂", "❤️", "👍", "🙏", "😊", "🎉", "🤔", "😅", "🔥", "😭"}

// vocabulary is the words, the frequent ones first and short: the same for all.
var vocabulary = sync.OnceValue(func() []string {
	random := rand.New(rand.NewPCG(1, 0xB00C))
	onsets := []string{"", "", "b", "c", "d", "f", "g", "h", "l", "m", "n", "p", "r", "s", "t", "th", "w", "st", "ch", "tr", "sh", "pr", "br", "pl"}
	vowels := []string{"e", "e", "a", "o", "i", "u", "ea", "ou", "ai", "oo", "y"}
	codas := []string{"", "", "", "n", "t", "s", "r", "d", "l", "m", "ng", "st", "ck", "nd", "ly", "ve"}
	words := make([]string, 0, vocabularySize)
	known := make(map[string]bool, vocabularySize)
	for len(words) < vocabularySize {
		// The most frequent words have one syllable, the rare ones two to four.
		syllables := 1 + int(math.Log10(float64(len(words)+1))*0.7+random.Float64())
		var w string
		for range syllables {
			w += pick(random, onsets) + pick(random, vowels) + pick(random, codas)
		}
		if !known[w] {
			known[w] = true
			words = append(words, w)
		}
	}
	return words
})

func pick(random *rand.Rand, of []string) string { return of[random.IntN(len(of))] }

// writer writes bodies.
type writer struct {
	random *rand.Rand
	words  []string
	zipf   *rand.Zipf
	mu     float64 // of the logarithm of a length
}

func newWriter(seed uint64) *writer {
	random := rand.New(rand.NewPCG(seed, 0x7E87))
	w := &writer{random: random, words: vocabulary()}
	w.zipf = rand.NewZipf(random, wordExponent, wordOffset, vocabularySize-1)
	short := 0
	for _, s := range canned {
		short += len(s)
	}
	// The mean of a lognormal is exp(mu + sigma²/2).
	mean := (bodyMean - cannedShare*float64(short)/float64(len(canned))) / (1 - cannedShare)
	w.mu = math.Log(mean) - bodySigma*bodySigma/2
	return w
}

// length draws that of a body which is not canned.
func (w *writer) length() int {
	n := math.Exp(w.mu + bodySigma*w.random.NormFloat64())
	return int(min(max(math.Round(n), 1), bodyLongest))
}

// text appends one body.
func (w *writer) text(dst []byte) []byte {
	if w.random.Float64() < cannedShare {
		return append(dst, pick(w.random, canned)...)
	}
	from, length := len(dst), w.length()
	sentence := 0 // words left in it
	for len(dst)-from < length {
		first := sentence == 0
		if first {
			sentence = 3 + w.random.IntN(12)
		}
		at := len(dst)
		dst = w.word(dst)
		if first && dst[at] >= 'a' && dst[at] <= 'z' && w.random.IntN(4) > 0 {
			dst[at] -= 'a' - 'A'
		}
		if sentence--; sentence == 0 {
			dst = append(dst, []string{".", ".", ".", "?", "!", "...", ""}[w.random.IntN(7)]...)
		} else if w.random.IntN(12) == 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, ' ')
	}
	dst = dst[:from+length]
	for len(dst) > from {
		if r, size := utf8.DecodeLastRune(dst[from:]); r != utf8.RuneError || size > 1 {
			break
		}
		dst = dst[:len(dst)-1] // of a letter that was cut
	}
	return dst
}

// word appends a word, or what stands in place of one.
func (w *writer) word(dst []byte) []byte {
	switch n := w.random.IntN(400); {
	case n < 6:
		return fmt.Appendf(dst, "%d", w.random.IntN([]int{10, 100, 2030, 1_000_000}[w.random.IntN(4)]))
	case n < 10:
		return append(append(dst, '@'), w.words[w.random.IntN(2000)]...)
	case n < 14:
		return append(dst, pick(w.random, emoji)...)
	case n < 15:
		return fmt.Appendf(dst, "https://%s.com/%s/%x", w.words[w.random.IntN(5000)], w.words[w.random.IntN(5000)], w.random.Uint32())
	}
	return append(dst, w.words[w.zipf.Uint64()]...)
}

// bodies is a pool of messages, from which a load draws at random. What a body costs
// is to be that of the store, not of this pool, so it has large pages.
type bodies struct {
	bytes []byte
	ends  []uint32 // of each, with cipherBit
}

// cipherBit marks the end of a body that is random bytes.
const cipherBit = 1 << 31

// newBodies writes n bodies, of which a share is ciphertext: random bytes, of the
// lengths that the text would have.
func newBodies(seed uint64, n int, ciphertext float64) *bodies {
	w := newWriter(seed)
	p := &bodies{bytes: offheap.Slice[byte](n * (bodyMean + 8))[:0], ends: offheap.Slice[uint32](n)}
	for i := range n {
		from := len(p.bytes)
		p.bytes = w.text(p.bytes)
		cipher := uint32(0)
		if w.random.Float64() < ciphertext {
			cipher = cipherBit
			for at := from; at < len(p.bytes); at++ {
				p.bytes[at] = byte(w.random.Uint32())
			}
		}
		p.ends[i] = uint32(len(p.bytes)) | cipher
	}
	return p
}

// bodiesOf has the lines of a file instead, up to lineMax bytes: what people really wrote.
func bodiesOf(path string) (*bodies, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	p := &bodies{bytes: make([]byte, 0, len(b))}
	for line := range bytes.Lines(b) {
		if line = bytes.TrimSpace(line); len(line) > 0 && len(line) <= lineMax && len(p.bytes)+len(line) < cipherBit {
			p.bytes = append(p.bytes, line...)
			p.ends = append(p.ends, uint32(len(p.bytes)))
		}
	}
	if len(p.ends) < linesMin {
		return nil, fmt.Errorf("%w: only %d lines in %s; at least %d are needed to avoid repetition", ErrOptions, len(p.ends), path, linesMin)
	}
	return p, nil
}

const (
	linesMin = 10_000
	lineMax  = 4096
)

// of is the body of the n-th of one sender's messages in a conversation: drawn
// as if at random, and found again when the conversation is read.
func (p *bodies) of(conversation uint32, end uint8, stream parley.StreamID, n uint32) (body []byte, kind parley.Kind) {
	return p.at(p.place(conversation, end, stream, n))
}

func (p *bodies) place(conversation uint32, end uint8, stream parley.StreamID, n uint32) int {
	return int(mix(mix(uint64(conversation)<<32|uint64(n)<<1|uint64(end))^uint64(stream)) % uint64(len(p.ends)))
}

func (p *bodies) at(place int) (body []byte, kind parley.Kind) {
	from, to := uint32(0), p.ends[place]
	if place > 0 {
		from = p.ends[place-1] &^ cipherBit
	}
	kind = parley.KindText
	if to&cipherBit != 0 {
		kind = parley.KindCiphertext
	}
	to &^= cipherBit
	return p.bytes[from:to:to], kind
}

// warm reads a little of bodies that are sent next, so that they come from memory
// at the same time. Their order in the pool is as random as no network's is.
func (p *bodies) warm(places []int) (sum byte) {
	for _, at := range places {
		sum += byte(p.ends[at])
	}
	for _, at := range places {
		body, _ := p.at(at)
		for line := 0; line < len(body); line += 64 {
			sum += body[line]
		}
	}
	return sum
}
