package push

import (
	"cmp"
	"os"
	"sync"
)

// Shared lets the dispatchers of a node's shards use the same connections and provider tokens. APNs
// refuses a server that makes new tokens often. All must have the same Options. The zero value is
// ready to use.
type Shared struct {
	mu      sync.Mutex
	current *sharedProviders
}

type sharedProviders struct {
	providers
	credentials string
	users       int
}

// open returns the providers, and the function that gives them back. A dispatcher that opens after a
// key file has changed gets new ones. It accepts a nil receiver.
func (s *Shared) open(o Options) (providers, func(), error) {
	s = cmp.Or(s, new(Shared))
	credentials := ""
	for _, path := range []string{o.Web.KeyFile, o.APNs.KeyFile, o.FCM.CredentialsFile} {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			text, _ := readCredentials(path) // openProviders reports it
			credentials += text + "\x00"
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == nil || s.current.users == 0 || s.current.credentials != credentials {
		p, err := openProviders(o)
		if err != nil {
			return p, nil, err
		}
		s.current = &sharedProviders{providers: p, credentials: credentials}
	}
	p := s.current
	p.users++
	return p.providers, sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		p.users--
		if p.users > 0 {
			return
		}
		for _, sender := range p.senders {
			if sender != nil {
				sender.close()
			}
		}
	}), nil
}
