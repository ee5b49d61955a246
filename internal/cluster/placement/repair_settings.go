package placement

import (
	"cmp"
	"time"
)

// The modes of self-repair.
const (
	RepairOn     = "on"
	RepairPaused = "paused" // it begins no move, and completes those under way
	RepairOff    = "off"    // it also withdraws the copies under way
)

// The defaults of Settings.
const (
	DefaultDelay     = 5 * time.Minute
	DefaultSizeLimit = 1536 << 30
)

// settingsKey is the key of the Settings in the table.
const settingsKey = "placement/repair"

// Settings are those of self-repair.
type Settings struct {
	Mode string `json:"mode"`
	// Delay is how long a replica is out before it is rebuilt, and how long a cluster is stable
	// and uneven before it is balanced.
	Delay     time.Duration `json:"delay"`
	Balance   bool          `json:"balance"`
	MaxDown   int           `json:"max_down"`   // nodes of a region; 0 for a fifth of them, and never a whole zone
	MaxMoves  int           `json:"max_moves"`  // 0 for a quarter of the nodes, and at least 4
	Rate      int64         `json:"rate"`       // bytes per second of each copy; 0 for the sender's limit
	SizeLimit int64         `json:"size_limit"` // of a shard, in bytes; 0 for none
}

// DefaultSettings returns those of a new cluster, or with RepairOff of an existing one.
func DefaultSettings(mode string) Settings {
	return Settings{Mode: mode, Delay: DefaultDelay, Balance: true, SizeLimit: DefaultSizeLimit}
}

// RepairResume is the mode of a SettingsChange that ends a pause. Unlike RepairOn, it turns nothing on.
const RepairResume = "resume"

// SettingsChange changes the Settings whose fields it has.
type SettingsChange struct {
	Mode      string         `json:"mode,omitempty"` // or RepairResume
	Delay     *time.Duration `json:"delay,omitempty"`
	Balance   *bool          `json:"balance,omitempty"`
	MaxDown   *int           `json:"max_down,omitempty"`
	MaxMoves  *int           `json:"max_moves,omitempty"`
	Rate      *int64         `json:"rate,omitempty"`
	SizeLimit *int64         `json:"size_limit,omitempty"`
}

const delayMin, delayMax = time.Second, 7 * 24 * time.Hour

func (c *SettingsChange) apply(s Settings) (Settings, error) {
	switch c.Mode {
	case "":
	case RepairOn, RepairOff:
		s.Mode = c.Mode
	case RepairPaused, RepairResume:
		if s.Mode == RepairOff {
			return s, refuse(`self-repair is off; "parley cluster repair on" turns it on`)
		}
		s.Mode = RepairOn
		if c.Mode == RepairPaused {
			s.Mode = RepairPaused
		}
	default:
		return s, refuse("self-repair has no mode %.20q", c.Mode)
	}
	s.Delay, s.Balance, s.MaxDown = *cmp.Or(c.Delay, &s.Delay), *cmp.Or(c.Balance, &s.Balance), *cmp.Or(c.MaxDown, &s.MaxDown)
	s.MaxMoves, s.Rate, s.SizeLimit = *cmp.Or(c.MaxMoves, &s.MaxMoves), *cmp.Or(c.Rate, &s.Rate), *cmp.Or(c.SizeLimit, &s.SizeLimit)
	switch {
	case s.Delay < delayMin || s.Delay > delayMax:
		return s, refuse("--delay (%v) must be between %v and %v", s.Delay, delayMin, delayMax)
	case s.MaxDown < 0 || s.MaxDown > NodesMax:
		return s, refuse("--max-down (%d) must be between 0 and %d", s.MaxDown, NodesMax)
	case s.MaxMoves < 0 || s.MaxMoves > NodesMax:
		return s, refuse("--max-moves (%d) must be between 0 and %d", s.MaxMoves, NodesMax)
	case s.Rate < 0 || s.SizeLimit < 0:
		return s, refuse("--copy-rate and --size-limit must not be negative")
	}
	return s, nil
}
