package bench

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// ErrOptions reports options that make no sense.
var ErrOptions = errors.New("bench: invalid options")

// Scenario is a load on a server, as its file says it. docs/internals/load-scenarios.md
// explains the keys.
type Scenario struct {
	Users         int             `yaml:"users"`
	Connected     float64         `yaml:"connected"` // share of the users, at any moment
	Session       time.Duration   `yaml:"session"`   // mean length; 0 is the whole run
	Conversations []Conversations `yaml:"conversations"`

	// Exactly one of these is set. The first two are open loops, which do not care
	// how the server fares, the third is a closed one.
	Messages float64 `yaml:"messages"`  // that each user sends in a day, on average
	Rate     float64 `yaml:"rate"`      // messages a second of all users, on average
	InFlight int     `yaml:"in_flight"` // unacknowledged sends of each connected user

	Think    time.Duration `yaml:"think"`    // of a closed loop: mean time from a receipt to the next message
	Files    Files         `yaml:"files"`    // that some messages show
	Presence time.Duration `yaml:"presence"` // mean time after which a user asks who is online; 0 is never
	SDK      SDK           `yaml:"sdk"`      // of an open loop; the zero value is a client that only sends and marks

	Peak       float64       `yaml:"peak"` // of an open loop: the busiest moment over the mean
	Day        time.Duration `yaml:"day"`  // how long one is, each with its peak; 0 is the measured window
	Duration   time.Duration `yaml:"duration"`
	Warmup     time.Duration `yaml:"warmup"`     // load before that, which is not measured
	Sizes      []int         `yaml:"sizes"`      // bytes of a body; each is as likely
	Ciphertext float64       `yaml:"ciphertext"` // share of the bodies that do not compress; the others are text
	Receipts   bool          `yaml:"receipts"`   // who receives acknowledges as delivered and read
	Seed       uint64        `yaml:"seed"`       // of who sends when, and where

	Troubles     []string      `yaml:"troubles"`      // of the server, each as likely
	TroubleEvery time.Duration `yaml:"trouble_every"` // on average
	Growth       float64       `yaml:"growth"`        // MiB an hour that the server's memory may grow, over eight days or more; 0 is not judged
}

// Conversations are some of one size.
type Conversations struct {
	Members int `yaml:"members"`
	Count   int `yaml:"count"`
}

// The bounds of a scenario. What is held in memory grows with them.
const (
	usersMax    = 1_000_000
	placesMax   = 20_000_000 // members of all conversations
	inFlightMax = 4096
	sizeMax     = 32 << 10
	peakMax     = 20
)

//go:embed scenarios/*.yaml
var ownScenarios embed.FS

// Scenarios are the names of those that come with Parley.
func Scenarios() []string {
	files, _ := ownScenarios.ReadDir("scenarios") // it is in the binary
	var names []string
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.Name(), ".yaml"))
	}
	return names
}

// LoadScenario reads a scenario of Scenarios by its name, or else a file, whose name
// ends in .yaml or .yml.
func LoadScenario(name string) (Scenario, error) {
	var b []byte
	var err error
	if ext := strings.ToLower(path.Ext(name)); ext == ".yaml" || ext == ".yml" {
		if b, err = os.ReadFile(name); err != nil {
			return Scenario{}, fmt.Errorf("%w: read scenario: %w", ErrOptions, err)
		}
	} else if b, err = ownScenarios.ReadFile("scenarios/" + name + ".yaml"); err != nil {
		return Scenario{}, fmt.Errorf("%w: unknown scenario %q; use one of %s, or a file ending in .yaml or .yml", ErrOptions, name, strings.Join(Scenarios(), ", "))
	}
	s, err := ParseScenario(b)
	if err != nil {
		return s, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}

// ParseScenario reads a scenario from YAML and fills in what was left out. A key that
// it does not know is an ErrOptions, with its line.
func ParseScenario(b []byte) (Scenario, error) {
	s := Scenario{Connected: 1, Peak: 1, Warmup: 2 * time.Second, Sizes: []int{200}, Receipts: true, Seed: 1, TroubleEvery: time.Minute}
	decoder := yaml.NewDecoder(bytes.NewReader(b))
	decoder.KnownFields(true)
	if err := decoder.Decode(&s); err != nil && !errors.Is(err, io.EOF) {
		return s, fmt.Errorf("%w: %s", ErrOptions, strings.NewReplacer(" in type bench.Scenario", "", " in type bench.Conversations", "", " in type bench.Files", "", " in type bench.SDK", "").Replace(err.Error()))
	}
	return s, s.Check()
}

// Check refuses, as ErrOptions, a scenario that makes no sense.
func (s *Scenario) Check() error {
	var wrong string
	loads := 0
	for _, set := range []bool{s.Messages != 0, s.Rate != 0, s.InFlight != 0} {
		if set {
			loads++
		}
	}
	switch {
	case s.Users < 2 || s.Users > usersMax:
		wrong = fmt.Sprintf("users (%d) must be between 2 and %d", s.Users, usersMax)
	case s.Connected <= 0 || s.Connected > 1:
		wrong = fmt.Sprintf("connected (%v) must be above 0 and at most 1", s.Connected)
	case loads != 1 || s.Messages < 0 || s.Rate < 0 || s.InFlight < 0 || s.InFlight > inFlightMax:
		wrong = fmt.Sprintf("set exactly one of messages, rate and in_flight to a positive value (in_flight at most %d)", inFlightMax)
	case s.Peak < 1 || s.Peak > peakMax || s.Peak > 1 && s.InFlight > 0:
		wrong = fmt.Sprintf("peak must be between 1 and %d, and cannot be combined with in_flight", peakMax)
	case s.SDK.Typing < 0 || s.SDK.Typing > 10*time.Second || s.SDK.ReadAfter < 0:
		wrong = "sdk: typing must be between 0s and 10s, and read_after must not be negative"
	case s.SDK.enabled() && s.InFlight > 0:
		wrong = "sdk requires an open loop (messages or rate)"
	case s.Think > 0 && s.InFlight == 0:
		wrong = "think requires a closed loop (in_flight)"
	case s.Duration < time.Second || s.Warmup < 0 || s.Session < 0 || s.Think < 0 || s.Presence < 0:
		wrong = "duration must be at least 1s, and warmup, session, think and presence must not be negative"
	case s.Day != 0 && s.Day < time.Second || s.Growth < 0:
		wrong = "day must be at least 1s, and growth must not be negative"
	case len(s.Troubles) > 0 && s.TroubleEvery <= 0:
		wrong = "trouble_every must be positive"
	case s.Ciphertext < 0 || s.Ciphertext > 1:
		wrong = fmt.Sprintf("ciphertext (%v) must be between 0 and 1", s.Ciphertext)
	case len(s.Sizes) == 0:
		wrong = "sizes: no sizes given"
	}
	for _, size := range s.Sizes {
		if size < BodyMin || size > sizeMax {
			wrong = fmt.Sprintf("sizes: a body of %d bytes is outside %d..%d", size, BodyMin, sizeMax)
		}
	}
	for _, name := range s.Troubles {
		if troubleNamed(name) == nil {
			wrong = fmt.Sprintf("troubles: unknown fault %q; valid values: %s", name, troubleNames())
		}
	}
	if wrong == "" {
		wrong = s.checkConversations()
	}
	if wrong == "" {
		wrong = s.Files.check()
	}
	if wrong != "" {
		return fmt.Errorf("%w: %s", ErrOptions, wrong)
	}
	return nil
}

func (s *Scenario) checkConversations() (wrong string) {
	places, directs, pairs := 0, 0, s.Users*(s.Users-1)/2
	for _, c := range s.Conversations {
		if c.Members < 2 || c.Members > s.Users || c.Count < 1 || c.Count > placesMax {
			return fmt.Sprintf("conversations: cannot create %d conversations of %d members with %d users", c.Count, c.Members, s.Users)
		}
		places += c.Members * c.Count
		if c.Members == 2 {
			directs += c.Count
		}
	}
	switch {
	case places == 0:
		return "conversations: at least one is required"
	case places > placesMax:
		return fmt.Sprintf("conversations: %d memberships in total exceed the limit of %d", places, placesMax)
	case directs > pairs:
		return fmt.Sprintf("conversations: %d direct conversations requested, but %d users form only %d pairs", directs, s.Users, pairs)
	}
	return ""
}

// day is how long one is.
func (s *Scenario) day() time.Duration {
	if s.Day == 0 {
		return s.Duration
	}
	return s.Day
}

// Connections is about how many users are connected at any moment.
func (s *Scenario) Connections() int { return int(s.Connected * float64(s.Users)) }

// perSecond is the mean rate of an open loop.
func (s *Scenario) perSecond() float64 {
	if s.Messages > 0 {
		return s.Messages * float64(s.Users) / s.day().Seconds()
	}
	return s.Rate
}

// params are the scenario as a report has it.
func (s *Scenario) params() map[string]any {
	var sizes []string
	for _, c := range s.Conversations {
		sizes = append(sizes, fmt.Sprintf("%d of %d", c.Count, c.Members))
	}
	p := map[string]any{
		"users": s.Users, "connected": s.Connected, "conversations": strings.Join(sizes, " + "), "duration_s": s.Duration.Seconds(),
		"warmup_s": s.Warmup.Seconds(), "receipts": s.Receipts, "sizes": s.Sizes, "ciphertext": s.Ciphertext, "seed": s.Seed,
	}
	if s.InFlight > 0 {
		p["in_flight"] = s.InFlight
	} else {
		p["rate"], p["peak"] = s.perSecond(), s.Peak
	}
	for name, d := range map[string]time.Duration{"session_s": s.Session, "think_s": s.Think, "presence_s": s.Presence} {
		if d > 0 {
			p[name] = d.Seconds()
		}
	}
	if f := &s.Files; f.Share > 0 {
		p["files"] = fmt.Sprintf("%v of the messages, %v of them fetched, sizes %v", f.Share, f.Fetched, f.Sizes)
	}
	if s.SDK.enabled() {
		p["typing_s"], p["read_after_s"] = s.SDK.Typing.Seconds(), s.SDK.ReadAfter.Seconds()
	}
	if s.Day > 0 {
		p["day_s"] = s.Day.Seconds()
	}
	if len(s.Troubles) > 0 {
		p["troubles"], p["trouble_every_s"] = strings.Join(s.Troubles, "+"), s.TroubleEvery.Seconds()
	}
	return p
}
