package main

import (
	"fmt"
	"strings"

	"github.com/parleychat/parley/bench/picture"
)

// comparedServer is a row of the comparison with other servers.
type comparedServer struct {
	Source, Name string
	Notes        map[string]string
}

// peers returns Parley, and then the others with their versions.
func (v *view) peers() []comparedServer {
	servers := []comparedServer{
		{Source: "peer-parley", Name: "Parley"},
		{Source: "peer-ejabberd", Name: "ejabberd"},
		{Source: "peer-centrifugo", Name: "Centrifugo"},
		{Source: "peer-mosquitto", Name: "Mosquitto"},
		{Source: "peer-redis", Name: "Redis Streams"},
		{Source: "peer-postgresql", Name: "PostgreSQL"},
		{Source: "peer-nats", Name: "NATS JetStream"},
		{Source: "peer-nats-default", Name: "NATS JetStream"},
	}
	for i := range servers {
		s := &servers[i]
		s.Notes = v.results[s.Source].Notes
		if i > 0 {
			s.Name += " " + s.Notes["version"]
		}
	}
	return servers
}

func (v *view) peersChart() string {
	const title, step = "Messages per second per server core", picture.BarHeight + picture.Gap
	var bars []picture.Line
	var words []string
	most := 0.0
	for i, s := range v.peers() {
		rate := v.median(s.Source, "msgs_per_core_s")
		label := round(rate) + ", " + s.Notes["acknowledged"]
		bars = append(bars, picture.Line{Name: s.Name, Share: rate, Figure: label, Ours: i == 0})
		words, most = append(words, s.Name+": "+label), max(most, rate)
	}
	var b strings.Builder
	height := picture.Top + len(bars)*step + picture.Foot
	picture.Begin(&b, height, title, "Without TLS; labels show where a message is when it is acknowledged",
		title+". "+strings.Join(words, "; "))
	for i, bar := range bars {
		bar.Share /= most
		picture.Bar(&b, picture.Top+i*step, bar)
	}
	picture.End(&b, height, fmt.Sprintf("commit %.8s; %d cores, %s", v.Commit, v.Machine.Cores, v.Machine.CPU))
	return b.String()
}
