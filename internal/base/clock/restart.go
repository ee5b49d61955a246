package clock

import "time"

// DowntimeMax is the longest gap across a reboot that counts as downtime. A longer one is a jump.
const DowntimeMax = 7 * 24 * time.Hour

// Record is what a standalone server stores so that a restart neither hides a jump nor invents one.
type Record struct {
	Boot   string `json:"boot"`      // see BootID
	Uptime int64  `json:"uptime_us"` // all times are in microseconds
	Steady int64  `json:"steady_us"`
	Jump   int64  `json:"jump_us"`
	Lasted int64  `json:"lasted_us"`
}

// Record returns the current state.
func (m *Monitor) Record(boot string) Record {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.check()
	_, uptime := m.read()
	return Record{boot, uptime.Microseconds(), m.steady.at(uptime).UnixMicro(), s.Jump.Microseconds(), s.Lasted.Microseconds()}
}

// Resume continues from the record of an earlier process. Without a reboot, the uptime gives the
// exact downtime. After one, only the wall clock does, and it is believed up to DowntimeMax.
func (m *Monitor) Resume(r Record, boot string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	wall, uptime := m.read()
	down := uptime.Microseconds() - r.Uptime
	if boot == "" || boot != r.Boot || down < 0 {
		down = downtime(wall.UnixMicro()-r.Steady, r.Jump)
	}
	m.steady, m.jumped = timelineOf(time.UnixMicro(r.Steady+down), uptime), 0
	if r.Jump != 0 {
		m.jumped, m.jumpedAt = m.steady+timeline(r.Jump), uptime-time.Duration(r.Lasted)*time.Microsecond
	}
	m.check()
}

// downtime explains the gap between the steady time and the wall clock, which may still have its jump.
func downtime(gap, jump int64) int64 {
	for _, down := range []int64{gap - jump, gap} {
		if down >= 0 && down <= DowntimeMax.Microseconds() {
			return down
		}
	}
	return 0
}
