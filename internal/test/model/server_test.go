package model

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/node"
)

// limits are what an operator chooses, and what the model must know of it.
type limits struct {
	BodyMax       int  // bytes
	GroupMax      int  // members
	FanoutMax     int  // members, from which on nobody is told of marks
	RefuseBlocked bool // who writes to somebody that has blocked him is told

	FCM *node.FCMConfig // turns on notifications and reminders, without delays
}

// serveFolder has the test binary be a server, on the folder that it names, and
// serveLimits says with which limits.
const (
	serveFolder = "PARLEY_MODEL_FOLDER"
	serveLimits = "PARLEY_MODEL_LIMITS"
	serveLater  = "PARLEY_MODEL_LATER"  // by how much its clock is ahead
	serveLayout = "PARLEY_MODEL_LAYOUT" // of the cluster, or null
)

// serve is the process of a server. It ends when its standard input does, and so
// never outlives the test.
func serve(dir string) error {
	var l limits
	if err := json.Unmarshal([]byte(os.Getenv(serveLimits)), &l); err != nil {
		return err
	}
	c := node.Config{Data: dir, Listen: "127.0.0.1:0", Dev: true, DrainTimeout: time.Second,
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))}
	c.Chat.BodyMax, c.Chat.GroupMax, c.Chat.FanoutMax, c.Chat.RefuseBlocked = l.BodyMax, l.GroupMax, l.FanoutMax, l.RefuseBlocked
	c.Chat.FreeTextReactions, c.Chat.ReportRate = true, -1 // reactions carry the marks that trace a text to its author
	c.Chat.Engine.Partitions, c.Chat.Engine.HeadSize, c.Chat.Engine.ReserveBytes = 4, 256<<10, 1<<20
	c.Media.ReserveBytes = 1 << 20
	if l.FCM != nil {
		c.Push.FCM, c.Events = *l.FCM, node.EventsConfig{RemindAfter: time.Millisecond}
		c.Notify = node.NotifyConfig{After: time.Millisecond, Interval: time.Millisecond}
	}
	var later atomic.Int64
	ahead, err := time.ParseDuration(os.Getenv(serveLater))
	if err != nil {
		return err
	}
	later.Store(int64(ahead))
	c.Chat.Engine.Now = func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
	c.Cluster.ExpireEvery, c.Cluster.StreamTimeout = 10*time.Millisecond, 24*time.Hour
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); { // each is how much time passes
			if d, err := time.ParseDuration(lines.Text()); err == nil {
				fmt.Println("ahead by", time.Duration(later.Add(int64(d))))
			}
		}
		stop()
	}()
	var layout *layout
	if err := json.Unmarshal([]byte(os.Getenv(serveLayout)), &layout); err != nil {
		return err
	} else if layout != nil {
		return serveCluster(ctx, c, layout)
	}
	n, err := node.Open(c)
	if err != nil {
		return err
	}
	fmt.Println("listening on", n.URL())
	return n.Run(ctx)
}

// instance is a folder, and the process that serves it.
type instance struct {
	server.Process
	dir    string
	limits limits
	input  io.WriteCloser
	later  time.Duration // by how much its clock is ahead
	tokens map[string]string
	key    string // the backend's API key

	cluster *server.Cluster // nil for a standalone server
	layout  *layout         // likewise
	split   bool            // each shard of the layout has become two
}

// start runs a process and waits until it is ready.
func (s *instance) start() error {
	chosen, err := json.Marshal(s.limits)
	if err != nil {
		return err
	}
	layout, err := json.Marshal(s.layout)
	if err != nil {
		return err
	}
	if s.key == "" && s.cluster == nil {
		s.key, err = auth.CreateAPIKey(s.dir, "backend", parley.DefaultTenant, allScopes...)
		if err != nil {
			return err
		}
	}
	s.Name, s.Binary = "server", os.Args[0]
	s.Env = []string{
		serveFolder + "=" + s.dir, serveLimits + "=" + string(chosen), serveLater + "=" + s.later.String(), serveLayout + "=" + string(layout),
	}
	s.Prepare = func(cmd *exec.Cmd) { s.input, _ = cmd.StdinPipe() } // it fails only without descriptors, and then so does Start
	if err := s.Start(); err != nil || s.cluster == nil {
		return err
	}
	return s.awaitCluster()
}

// clockStep is an hour, and a minute more, in which what is due then is done.
const clockStep = time.Hour + time.Minute

// pass advances the server's clock by clockStep. It returns when the server's clock says so.
func (s *instance) pass() error {
	s.later += clockStep
	if _, err := fmt.Fprintln(s.input, clockStep); err != nil {
		return err
	}
	_, err := s.AwaitLog("ahead by " + s.later.String())
	return err
}

// stop ends the process in good order.
func (s *instance) stop() error {
	_ = s.input.Close()
	return s.Exits(0)
}

// token is for a user.
func (s *instance) token(user string) (string, error) {
	if user == backend {
		return s.key, nil
	}
	var err error
	if s.tokens[user] == "" {
		s.tokens[user], err = server.Token(s.data(), user)
	}
	return s.tokens[user], err
}
