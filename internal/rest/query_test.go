package rest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

// queryParameters returns the names of each operation's query parameters, from the specification.
func queryParameters(t *testing.T) map[string][]string {
	t.Helper()
	var spec struct {
		Paths map[string]map[string]struct {
			OperationID string
			Parameters  []struct{ Name, In string }
		}
	}
	if err := json.Unmarshal(Specification(), &spec); err != nil {
		t.Fatal(err)
	}
	names := map[string][]string{}
	for _, path := range spec.Paths {
		for _, op := range path {
			for _, p := range op.Parameters {
				if p.In == "query" {
					names[op.OperationID] = append(names[op.OperationID], p.Name)
				}
			}
		}
	}
	return names
}

func TestEmptyAndMisspeltParametersWidenNothing(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group, parameters := s.group("ann", "bob"), queryParameters(t)
	var checked []string
	operations(t, s, group, func(id, what, body string, admin bool) {
		what, _, _ = strings.Cut(what, "?")
		for _, name := range parameters[id] {
			if !admin || slices.Contains(neutralParameters, name) {
				continue
			}
			checked = append(checked, name)
			for query, cause := range map[string]string{
				name + "=":     name + " is empty",
				name:           name + " is empty",
				name + "_id=x": name + "_id",
				name + "=x;y":  "query string",
			} {
				r := s.ask(s.operator, what+"?"+query, body)
				r.refused(parley.BadRequest)
				if !strings.Contains(string(r.body), cause) {
					t.Errorf("%s?%s: the error lacks %q: %s", what, query, cause, r.body)
				}
			}
		}
	})
	for _, name := range []string{"user", "external_id", "types", "status", "messages"} {
		if !slices.Contains(checked, name) {
			t.Errorf("the filter %s was not checked", name)
		}
	}
	s.ask(s.operator, "GET /admin/search/messages?q=x&user=ann&user=bob", "").refused(parley.BadRequest)
	// The refused erasures have changed nothing.
	s.ask(s.operator, "GET /admin/search/messages?q=x&user=ann", "").into(nil)
}

func TestSweepingRoutesRefuseUnknownParameters(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group := "/admin/conversations/" + s.group("ann", "bob")
	for path, name := range map[string]string{"/admin/users/ann/devices": "device", "/admin/users/ann": "device", group: "seq"} {
		r := s.ask(s.operator, "DELETE "+path+"?"+name+"=1", "")
		r.refused(parley.BadRequest)
		if !strings.Contains(string(r.body), name) {
			t.Errorf("DELETE %s: the error does not name %s: %s", path, name, r.body)
		}
	}
	s.ask(s.operator, "GET "+group, "").into(nil)
}

func TestHarmlessParametersAreIgnored(t *testing.T) {
	s := start(t, Options{Rate: 1000, Burst: 1000})
	group := s.group("ann", "bob")
	for _, what := range []string{
		"GET /admin/users?t=123&cursor=",
		"GET /admin/conversations/" + group + "?nocache",
		"GET /admin/conversations/" + group + "/messages?t=123",
		"GET /admin/conversations?_=123&cursor=&limit=",
		"GET /admin/search/messages?q=x&user=ann&user=ann&archive=",
		"GET /admin/reports?order=&after=",
	} {
		s.ask(s.operator, what, "").into(nil)
	}
}
