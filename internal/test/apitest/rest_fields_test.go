package apitest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/parleychat/parley"
)

// schema is the part of JSON Schema that the OpenAPI document uses.
type schema struct {
	Ref                     string `json:"$ref"`
	Type                    any    // a name, or a list with "null"
	Format, ContentEncoding string
	Enum                    []string
	Properties              map[string]*schema
	Items                   *schema
	MaxLength               int
	Maximum                 uint64
}

type parameter struct {
	Name, In string
	Required bool
	Schema   *schema
}

// route is an operation of the OpenAPI document.
type route struct {
	OperationID string
	Parameters  []parameter
	RequestBody struct {
		Content map[string]struct{ Schema *schema }
	}

	method, path string
	schemas      map[string]*schema
}

func loadRoutes(b backend) (routes []route) {
	var document struct {
		Paths      map[string]map[string]route
		Components struct{ Schemas map[string]*schema }
	}
	check(b.t, json.Unmarshal(b.get("/openapi.json").body, &document))
	for path, operations := range document.Paths {
		for method, r := range operations {
			r.method, r.path, r.schemas = strings.ToUpper(method), strings.TrimPrefix(path, "/v1"), document.Components.Schemas
			routes = append(routes, r)
		}
	}
	slices.SortFunc(routes, func(a, b route) int { return strings.Compare(a.OperationID, b.OperationID) })
	return routes
}

func (r route) admin() bool { return strings.HasPrefix(r.path, "/admin/") }

func (r route) tenantWide() bool { return r.admin() && !strings.Contains(r.path, "{") }

func (r route) effect() effect {
	switch {
	case r.method == "GET":
		return reads
	case r.method == "DELETE" || strings.Contains(r.path, "/bans/") || strings.HasSuffix(r.OperationID, "set-role"):
		return removes
	case strings.HasSuffix(r.path, "/controls") || strings.HasSuffix(r.path, "/silence") || strings.Contains(r.path, "/suspension"):
		return removes
	case r.OperationID == "append-reply" || r.OperationID == "finish-reply" || strings.HasSuffix(r.path, "/close-poll"):
		return removes
	case r.OperationID == "set-hold":
		return removes
	}
	return writes
}

// restRequest has a route's parameters by name, and its body.
type restRequest struct {
	params object
	body   any
}

// request returns a valid request for a world.
func (r route) request(w *world) restRequest {
	q := restRequest{params: object{}}
	for _, p := range r.Parameters {
		if p.Required {
			q.params[p.Name] = object{
				"conversation": w.group, "seq": w.seq, "user": w.bob.name, "code": w.code, "media": w.media,
				"device": parley.ConversationID(w.device).String(), "external_id": w.external, "q": "a", "consumer": "kafka", "report": 1,
			}[p.Name]
		}
	}
	switch r.OperationID {
	case "download-picture", "admin-download-picture":
		q.params["media"] = w.picture
	case "create-conversation":
		q.body = object{"kind": "group", "title": "Group", "members": list{w.bob.name}}
	case "create-conversation-as":
		q.body = object{"as": w.ann.name, "kind": "group", "title": "Group", "members": list{w.bob.name},
			"users": list{object{"user": w.bob.name}}}
	case "join-room":
		q.body = object{"external_id": w.external}
	case "ban-from-room":
		q.params["conversation"], q.body = w.channel, object{}
	case "list-room-bans", "unban-from-room":
		q.params["conversation"] = w.channel
	case "delete-message":
		q.params["everyone"] = true
	case "describe-conversation", "update-conversation":
		q.body = object{"title": "Renamed"}
	case "prefer", "prefer-as":
		q.body = object{"pinned": false}
	case "mark", "mark-as", "invite", "set-profile":
		q.body = object{}
	case "add-members", "admin-add-members":
		q.body = object{"users": list{w.cem.name}}
	case "set-role", "admin-set-role":
		q.body = object{"role": "owner"}
	case "send-message", "edit-message":
		q.body = object{"text": "hello"}
	case "suspend-user-with":
		q.body = object{"reason": "spam"}
	case "edit-any-message":
		q.body = object{"text": "corrected"}
	case "start-reply", "show-typing":
		q.body = object{"from": w.ann.name}
	case "append-reply":
		q.params["seq"], q.body = w.reply, object{"offset": 0, "text": "part"}
	case "finish-reply":
		q.params["seq"], q.body = w.reply, object{"text": "whole"}
	case "react", "react-as":
		q.body = object{"emoji": "👍"}
	case "preview-link", "admin-preview-link":
		q.body = object{"url": "https://news.example/"}
	case "vote", "vote-as":
		q.params["seq"], q.body = w.poll, object{"options": list{0}}
	case "import-poll-totals":
		q.params["seq"], q.body = w.poll, object{"voters": 0, "totals": list{0, 0}}
	case "hide-as":
		q.body = object{"messages": list{object{"from": 1, "to": 1}}}
	case "set-privacy-as":
		q.body = object{"last_seen_to": "shared"}
	case "close-poll", "admin-close-poll", "list-voters", "admin-list-voters":
		q.params["seq"], q.params["option"] = w.poll, 0
	case "get-thread", "admin-get-thread":
		q.params["seq"] = w.poll
	case "report":
		q.body = object{"messages": list{w.seq + 1}}
	case "upload-media", "upload-picture":
		q.body = describeFile(png)
	case "upload-as":
		file := describeFile(png)
		file["from"] = w.ann.name
		q.body = file
	case "post-message":
		q.body = object{"from": w.ann.name, "text": "hello"}
	case "control", "set-controls":
		q.body = object{"slow_mode": 0}
	case "silence", "silence-member":
		q.body = object{"until": farFuture}
	case "forward-media":
		q.body = object{"source": w.group, "media": w.media}
	case "set-push-address":
		q.body = subscription(webAddress())
	case "replay-consumer":
		q.body = object{"cursor": "now"}
	case "create-token":
		q.body = object{"user": w.bob.name}
	case "import-users":
		q.body = object{"users": list{object{"user": w.bob.name}}}
	case "send-as":
		q.body = object{"from": w.ann.name, "conversation": w.group, "text": "hello"}
	case "import-changes":
		q.body = object{"changes": list{object{"type": "edit", "seq": w.imported, "at": "2020-01-01T00:00:00Z", "text": "corrected"}}}
	case "import-deletion":
		q.params["seq"] = w.imported
	case "import-messages":
		q.params["Idempotency-Key"] = fmt.Sprint("import-", unique.Add(1))
		q.body = object{"messages": list{object{"from": w.bob.name, "at": "2020-01-01T00:00:00Z", "text": "hello"}}}
	}
	return q
}

// line returns the method, path and query of a request.
func (r route) line(q restRequest) string {
	path, query := r.path, url.Values{}
	for _, p := range r.Parameters {
		value, set := q.params[p.Name]
		values, isList := value.(list)
		if !isList {
			values = list{value}
		}
		for _, v := range values {
			if p.In == "path" {
				path = strings.Replace(path, "{"+p.Name+"}", url.PathEscape(fmt.Sprint(v)), 1)
			} else if set && p.In == "query" {
				query.Add(p.Name, fmt.Sprint(v))
			}
		}
	}
	return strings.TrimSuffix(r.method+" "+path+"?"+query.Encode(), "?")
}

// send makes a request as the user, or as the backend if the route needs an API key.
func (r route) send(q restRequest, b backend, u user) *response {
	c := u.caller
	if r.admin() {
		c = b.caller
	}
	var header []string
	for _, p := range r.Parameters {
		if value, set := q.params[p.Name]; set && p.In == "header" {
			header = append(header, p.Name, fmt.Sprint(value))
		}
	}
	var body any
	if q.body != nil {
		body = []byte(spell(q.body))
	}
	return c.call(r.line(q), body, header...)
}

// rawJSON is put into a body as it is, even if it is invalid.
type rawJSON string

// spell encodes JSON, but keeps rawJSON and invalid UTF-8.
func spell(v any) string {
	var parts []string
	switch v := v.(type) {
	case rawJSON:
		return string(v)
	case list:
		for _, e := range v {
			parts = append(parts, spell(e))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case object:
		for name, e := range v {
			parts = append(parts, spell(name)+":"+spell(e))
		}
		return "{" + strings.Join(parts, ",") + "}"
	case string:
		if !utf8.ValidString(v) {
			return `"` + v + `"`
		}
	}
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}

func TestEveryRESTField(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	routes := loadRoutes(b)
	first := newWorld(b, routes)
	first.bob.must("POST "+first.group.path("reports"), object{"messages": list{first.seq}})
	inParallel(t, len(routes), func(i int) string { return routes[i].OperationID }, func(t *testing.T, i int) {
		r := routes[i]
		p := &restProber{newProber(t, first, r.effect()), r}
		// The tenant has no consumer of its own to replay, and may not see the state of the server or the audit log.
		succeeds := !slices.Contains([]string{"replay-consumer", "inspect-cluster", "get-stats", "list-audit"}, r.OperationID)
		succeeds = succeeds && !strings.HasSuffix(r.path, "/link-previews") // the fetcher is off
		p.try("the example", "", nil, succeeds, func(*restRequest) {})
		for _, param := range r.Parameters {
			p.probe(param.In+"."+param.Name, param.Name, param.Schema, func(q *restRequest, change func(any) any) {
				q.params[param.Name] = change(q.params[param.Name])
			})
		}
		for _, content := range r.RequestBody.Content {
			p.probe("body", "", content.Schema, func(q *restRequest, change func(any) any) { q.body = change(q.body) })
		}
		p.finish()
	})
	readTenant(b)
}

// restProber sends variations of one route's request.
type restProber struct {
	prober
	route route
}

// probe varies a value and all values inside it. update replaces that value in a request.
func (p *restProber) probe(where, name string, s *schema, update func(q *restRequest, change func(old any) any)) {
	if s.Ref != "" {
		s = p.route.schemas[s.Ref[strings.LastIndex(s.Ref, "/")+1:]]
	}
	for _, property := range slices.Sorted(maps.Keys(s.Properties)) {
		p.probe(where+"."+property, property, s.Properties[property], func(q *restRequest, change func(any) any) {
			update(q, func(old any) any {
				members, ok := old.(object)
				if !ok {
					members = object{}
				}
				members[property] = change(members[property])
				return members
			})
		})
	}
	if s.Items != nil {
		first := func(old any) any {
			if elements, _ := old.(list); len(elements) > 0 {
				return elements[0]
			}
			return cmp.Or(old, p.valuesOf(name, s.Items)[0](p.world))
		}
		p.probe(where+"[0]", name, s.Items, func(q *restRequest, change func(any) any) {
			update(q, func(old any) any { return list{change(first(old))} })
		})
		for _, n := range listLengths {
			p.try(fmt.Sprintf("%s = %d elements", where, n), name, nil, false, func(q *restRequest) {
				update(q, func(old any) any { return slices.Repeat(list{first(old)}, n) })
			})
		}
	}
	values := p.valuesOf(name, s)
	if strings.HasPrefix(where, "body") {
		values = append(values, constants[rawJSON]("null", `"\ud83d"`, `[[]]`)...)
	}
	for _, valueIn := range values {
		value := valueIn(p.world)
		text, _ := value.(string)
		if strings.HasPrefix(where, "header") && strings.ContainsFunc(text, unicode.IsControl) {
			continue // HTTP cannot spell it
		}
		p.try(fmt.Sprintf("%s = %.60q", where, fmt.Sprint(value)), name, value, mustAccept(name, text), func(q *restRequest) {
			update(q, func(any) any { return value })
		})
	}
}

// date is a time in RFC 3339.
type date string

func (p *restProber) valuesOf(name string, s *schema) (values []lazy) {
	kind := s.Type
	if kinds, ok := kind.(list); ok {
		kind = kinds[0]
	}
	switch {
	case name == "metadata" || name == "card":
		for _, text := range metadataValues {
			values = append(values, constants(rawJSON(text))...)
		}
		return values
	case kind == "object" || kind == "array":
		return nil
	case kind == "boolean":
		return constants(true, false)
	case kind == "integer" || kind == "number":
		return append(constants(unsignedValues...), constants[any](s.Maximum, s.Maximum+1, -1, 1.5, 1e30, "x")...)
	case kind != "string":
		p.t.Fatalf("no values for %s, of type %v", name, s.Type)
	case s.Format == "date-time":
		for _, text := range dates {
			values = append(values, constants(date(text))...)
		}
		return values
	case s.ContentEncoding == "base64":
		return append(constants(byteValues...), constants("not base64")...)
	case s.Format == "uuid" || name == "media" || name == "conversation" || name == "source":
		values = []lazy{func(w *world) any { return w.media }, func(w *world) any { return w.direct }, func(w *world) any { return w.channel }}
		return append(values, constants("00000000-0000-0000-0000-000000000000", strings.Repeat("f", 32), strings.Repeat("ก", 36), "x", "")...)
	case s.Enum != nil:
		return append(constants(s.Enum...), constants("", "system", "none")...)
	case name == "cursor":
		for _, n := range []int{22, 23, 24, 32} { // the lengths of real cursors
			values = append(values, constants(strings.Repeat("_", n), strings.Repeat("A", n))...)
		}
	case name == "stream":
		values = constants("0", "1", "18446744073709551615", "18446744073709551616")
	case humanText[name] != 0 && name != "text":
		equal(p.t, "maxLength of "+name, s.MaxLength, humanText[name])
	}
	return slices.Concat(userNames(name), values, constants(texts(p.t, name, cmp.Or(s.MaxLength, humanText[name], 128))...))
}

func (p *restProber) try(what, field string, value any, must bool, change func(*restRequest)) {
	if p.skips(field, value) {
		return
	}
	what = p.route.OperationID + " " + what
	q := p.route.request(p.world)
	change(&q)
	r := p.route.send(q, p.backend, p.ann)
	var problem struct {
		Detail string
		Flaws  []struct{ Where, Message string }
	}
	switch {
	case r.code() == "":
		var created conversation
		if strings.HasPrefix(p.route.OperationID, "create-conversation") {
			created = r.conversation()
		}
		p.accepted(what, field, value, created)
	case r.status == http.StatusRequestHeaderFieldsTooLarge: // from the HTTP server, before any route
	case json.Unmarshal(r.body, &problem) != nil || r.status >= 500:
		p.t.Errorf("%s: %v", what, r)
	case problem.Detail == "validation failed":
		p.refused(what, must, r.code(), strings.Trim(fmt.Sprint(problem.Flaws), "[]"))
	default:
		p.refused(what, must, r.code(), problem.Detail)
	}
}
