package export

import "slices"

// A plan's digest covers its conversation, members, messages and tombstones, after the user map and the flags were applied.
// It omits what differs between two exports of the same data: the places of records, and the addresses of files.

func (p *planner) addToDigest(record any) {
	text, err := Marshal(record)
	if p.check(err) {
		p.digest.Write(text)
	}
}

func (p *planner) digestMessage(m Message) {
	m.Where, m.Files = "", slices.Clone(m.Files)
	for i := range m.Files {
		m.Files[i].URL, m.Files[i].Path = "", ""
	}
	p.addToDigest(&m)
}

func (p *planner) sealDigest() {
	plan := p.plan
	plan.Where, plan.Messages = "", ""
	p.addToDigest(&plan)
	p.plan.Digest = p.digest.Sum(nil)
}
