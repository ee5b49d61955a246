package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/server"
)

// Stage is a server on a folder of its own, and a network for each actor.
type Stage struct {
	bin     string
	root    string // holds data, and copy once it was saved
	flags   []string
	cluster *server.Cluster // nil for a standalone server
	servers server.Group

	mu      sync.Mutex   // guards below
	running server.Group // nil while the servers are down
	proxies map[string]*proxy
	key     *auth.Key // of the last run; a cluster's restore replaces it
}

// Step is a step of a scenario that is about the network or the server.
type Step struct {
	Stage   string `json:"stage"`
	Actor   string `json:"actor"` // empty for all
	Towards string `json:"towards"`
	Bytes   int    `json:"bytes"`
	Ms      int    `json:"ms"`
}

// newStage starts a server that the binary bin is.
func newStage(bin string, flags []string) (*Stage, error) {
	root, err := os.MkdirTemp("", "parley-stage")
	if err != nil {
		return nil, err
	}
	s := &Stage{bin: bin, root: root, flags: flags, proxies: make(map[string]*proxy)}
	err = s.prepare()
	if err == nil {
		err = s.start()
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(root))
	}
	return s, nil
}

func (s *Stage) data() string  { return filepath.Join(s.root, "data") }
func (s *Stage) saved() string { return filepath.Join(s.root, "copy") }

// close ends everything, and removes the folder.
func (s *Stage) close() error {
	for _, p := range s.proxies {
		p.close()
	}
	s.kill()
	if s.cluster != nil {
		s.cluster.Close()
	}
	return os.RemoveAll(s.root)
}

// said is what the server wrote to its log.
func (s *Stage) said() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running.Log()
}

// listens is where the server is. In a cluster, consecutive actors get different nodes.
func (s *Stage) listens(actor int) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		return "", false
	}
	return s.running[actor%len(s.running)].Address, true
}

// actor makes the network of an actor, unless it is there. It says where it
// begins, and how many connections were made through it.
func (s *Stage) actor(name string) (url string, connections int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.proxies[name]
	if p == nil {
		n := len(s.proxies)
		p, err = newProxy(func() (string, bool) { return s.listens(n) })
		if err != nil {
			return "", 0, err
		}
		s.proxies[name] = p
	}
	return "ws://" + p.addr() + "/ws", p.connections(), nil
}

// token is one for a user.
func (s *Stage) token(user string, ttl time.Duration) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return auth.Sign(s.key, auth.Claims{Tenant: parley.DefaultTenant, Subject: user, Expires: time.Now().Add(ttl)})
}

// do carries out a step that is about the network or the server.
func (s *Stage) do(step *Step) error {
	switch {
	case s.cluster != nil && step.Stage == "save":
		return s.saveCluster()
	case s.cluster != nil && step.Stage == "restore":
		return s.restoreCluster()
	}
	switch step.Stage {
	case "start":
		return s.start()
	case "stop":
		return s.stop()
	case "kill":
		s.kill()
		return nil
	case "save":
		s.kill()
		return errors.Join(s.save(), s.start())
	case "restore":
		s.kill()
		if err := errors.Join(os.RemoveAll(s.data()), os.CopyFS(s.data(), os.DirFS(s.saved()))); err != nil {
			return err
		}
		return s.start()
	}
	return s.disturb(step)
}

// save copies the folder. The socket that a killed server left there is no file.
func (s *Stage) save() error {
	sockets, err := filepath.Glob(filepath.Join(s.data(), "*.sock"))
	for _, socket := range sockets {
		err = errors.Join(err, os.Remove(socket))
	}
	return errors.Join(err, os.CopyFS(s.saved(), os.DirFS(s.data())))
}

// disturb changes the network of one actor, or of all.
func (s *Stage) disturb(step *Step) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	proxies := s.proxies
	if step.Actor != "" {
		p := s.proxies[step.Actor]
		if p == nil {
			return fmt.Errorf("%s has no network yet", step.Actor)
		}
		proxies = map[string]*proxy{step.Actor: p}
	}
	sides := []side{toServer, toClient}
	switch step.Towards {
	case "server":
		sides = sides[:1]
	case "client":
		sides = sides[1:]
	}
	ms := time.Duration(step.Ms) * time.Millisecond
	for _, p := range proxies {
		switch step.Stage {
		case "cut":
			p.cut()
		case "cutAfter":
			p.set(sides, func(f *faults) { f.cutting, f.cutAfter = true, step.Bytes })
		case "refuse":
			p.refuseFor(ms)
		case "delay":
			p.set(sides, func(f *faults) { f.delay = ms })
		case "split":
			p.set(sides, func(f *faults) { f.split = true })
		case "silence":
			p.silence(sides)
		case "clear":
			p.clear()
		default:
			return fmt.Errorf("unknown stage step %q", step.Stage)
		}
	}
	return nil
}

func (s *Stage) start() error {
	if _, up := s.listens(0); up {
		return errors.New("the server runs already")
	}
	err := s.servers.Start()
	if shards, _ := server.Layout(); err == nil && shards > 0 {
		err = s.cluster.AwaitShards(context.Background(), shards)
	}
	var key *auth.Key
	if err == nil {
		key, _, err = auth.LoadOrCreateDevelopmentKey(s.servers[0].Data)
	}
	if err != nil {
		s.servers.Kill()
		return fmt.Errorf("%w\n%s", err, s.servers.Log())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running, s.key = s.servers, key
	return nil
}

// down takes the server out of the network.
func (s *Stage) down() server.Group {
	s.mu.Lock()
	defer s.mu.Unlock()
	run := s.running
	s.running = nil
	return run
}

func (s *Stage) kill() { s.down().Kill() }

func (s *Stage) stop() error {
	run := s.down()
	if run == nil {
		return errors.New("the server does not run")
	}
	return run.Stop()
}
