package livekittest

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/net/websocket"
)

// fake has the room API and the signalling endpoint of a LiveKit without room.auto_create.
type fake struct {
	mu    sync.Mutex
	rooms map[string]map[*websocket.Conn]string // the identities in each room
}

// ServeHTTP implements http.Handler.
func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var claims struct {
		jwt.RegisteredClaims
		Video struct{ Room string }
	}
	token := cmp.Or(r.URL.Query().Get("access_token"), strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	if _, err := jwt.ParseWithClaims(token, &claims, func(*jwt.Token) (any, error) { return []byte(secret), nil }); err != nil {
		w.WriteHeader(http.StatusUnauthorized)
	} else if r.URL.Path == "/rtc" {
		websocket.Handler(func(conn *websocket.Conn) { f.join(conn, claims.Video.Room, claims.Subject) }).ServeHTTP(w, r)
	} else {
		f.serveAPI(w, r)
	}
}

func (f *fake) join(conn *websocket.Conn, name, identity string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if room := f.rooms[name]; room != nil {
		room[conn] = identity
		f.mu.Unlock()
		_, _ = conn.Write([]byte("joined"))
		_, _ = io.Copy(io.Discard, conn)
		f.mu.Lock()
		delete(room, conn)
	}
}

func (f *fake) serveAPI(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Name, Room string
		Names      []string
	}
	_ = json.NewDecoder(r.Body).Decode(&in)
	f.mu.Lock()
	defer f.mu.Unlock()
	out := map[string][]map[string]any{}
	switch method := path.Base(r.URL.Path); {
	case method == "CreateRoom":
		if f.rooms[in.Name] == nil {
			f.rooms[in.Name] = map[*websocket.Conn]string{}
		}
	case method == "ListRooms":
		for name, room := range f.rooms {
			if len(in.Names) == 0 || slices.Contains(in.Names, name) {
				out["rooms"] = append(out["rooms"], map[string]any{"name": name, "num_participants": len(room)})
			}
		}
	case method == "ListParticipants":
		for _, identity := range f.rooms[in.Room] {
			out["participants"] = append(out["participants"], map[string]any{"identity": identity})
		}
	case method == "DeleteRoom" && f.rooms[in.Room] != nil:
		f.deleteRoom(in.Room)
	default:
		http.Error(w, `{"code":"not_found"}`, http.StatusNotFound)
		return
	}
	_ = json.NewEncoder(w).Encode(out)
}

func (f *fake) deleteRoom(name string) {
	for conn := range f.rooms[name] {
		_ = conn.Close()
	}
	delete(f.rooms, name)
}

func (f *fake) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name := range f.rooms {
		f.deleteRoom(name)
	}
}
