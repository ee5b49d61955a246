package compat

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// spec is the part of an OpenAPI document that clients depend on.
type spec struct {
	Paths      map[string]map[string]operation
	Components struct{ Schemas map[string]*schema }
}

type operation struct {
	OperationID string
	Parameters  []parameter
	RequestBody body
	Responses   map[string]body
	Security    []map[string][]string
}

type parameter struct {
	In, Name string
	Required bool
	Schema   *schema
}

type body struct {
	Required bool
	Content  map[string]struct{ Schema *schema }
}

type schema struct {
	Ref                              string `json:"$ref"`
	Type, Default                    any
	Format, ContentEncoding, Pattern string
	Enum                             []any
	Required                         []string
	Properties                       map[string]*schema
	Items                            *schema

	Minimum, MinLength, MinItems *float64
	Maximum, MaxLength, MaxItems *float64
}

func releasedSpec(t *testing.T, release string) *spec {
	t.Helper()
	f, err := os.Open("testdata/" + release + "/openapi.json.gz")
	must(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	must(t, err)
	var s spec
	must(t, json.NewDecoder(r).Decode(&s))
	return &s
}

// specBreaks lists the changes that can break a client of the released API.
// Descriptions, examples and the names of schemas are free to change.
func specBreaks(released, current *spec) []string {
	d := specDiff{released: released, current: current, seen: make(map[schemaPair]bool)}
	for route, methods := range released.Paths {
		for method, old := range methods {
			if now, ok := current.Paths[route][method]; ok {
				d.operation(method+" "+route, old, now)
			} else {
				d.report(method+" "+route, "removed")
			}
		}
	}
	slices.Sort(d.breaks)
	return d.breaks
}

type specDiff struct {
	released, current *spec
	seen              map[schemaPair]bool // so that a shared schema is reported once
	breaks            []string
}

type schemaPair struct {
	old, now *schema
	request  bool
}

func (d *specDiff) report(where, format string, args ...any) {
	d.breaks = append(d.breaks, where+": "+fmt.Sprintf(format, args...))
}

func (d *specDiff) same(where, what string, old, now any) {
	if !reflect.DeepEqual(old, now) {
		d.report(where, "%s changed from %v to %v", what, old, now)
	}
}

func (d *specDiff) operation(where string, old, now operation) {
	d.same(where, "operationId", old.OperationID, now.OperationID)
	for _, scheme := range old.Security {
		if !slices.ContainsFunc(now.Security, func(s map[string][]string) bool { return reflect.DeepEqual(s, scheme) }) {
			d.report(where, "credentials %v are no longer accepted", scheme)
		}
	}
	d.schema(where+" parameters", asObject(old.Parameters), asObject(now.Parameters), true)
	if now.RequestBody.Required && !old.RequestBody.Required {
		d.report(where, "a request body is now required")
	}
	d.body(where+" request", old.RequestBody, now.RequestBody, true)
	for status, response := range old.Responses {
		if b, ok := now.Responses[status]; ok {
			d.body(where+" response "+status, response, b, false)
		} else {
			d.report(where, "response %s removed", status)
		}
	}
}

// asObject lets parameters be compared by the rules for the fields of a request.
func asObject(parameters []parameter) *schema {
	s := &schema{Properties: make(map[string]*schema)}
	for _, p := range parameters {
		name := p.In + "." + p.Name
		s.Properties[name] = p.Schema
		if p.Required {
			s.Required = append(s.Required, name)
		}
	}
	return s
}

func (d *specDiff) body(where string, old, now body, request bool) {
	for mediaType, content := range old.Content {
		d.schema(where+" "+mediaType, content.Schema, now.Content[mediaType].Schema, request)
	}
}

func (s *spec) resolve(ref *schema) *schema {
	if ref == nil || ref.Ref == "" {
		return ref
	}
	return s.Components.Schemas[path.Base(ref.Ref)]
}

func (d *specDiff) schema(where string, old, now *schema, request bool) {
	old, now = d.released.resolve(old), d.current.resolve(now)
	pair := schemaPair{old, now, request}
	if old == nil || d.seen[pair] {
		return
	}
	d.seen[pair] = true
	if now == nil {
		d.report(where, "removed")
		return
	}
	d.same(where, "type", old.Type, now.Type)
	d.same(where, "format", old.Format, now.Format)
	d.same(where, "encoding", old.ContentEncoding, now.ContentEncoding)
	for _, value := range old.Enum {
		if now.Enum != nil && !slices.Contains(now.Enum, value) {
			d.report(where, "value %v removed", value)
		}
	}
	if request {
		d.acceptsAsMuch(where, old, now)
	} else {
		for _, name := range old.Required {
			if now.Properties[name] != nil && !slices.Contains(now.Required, name) {
				d.report(where+"."+name, "is now optional")
			}
		}
	}
	for name, property := range old.Properties {
		d.schema(where+"."+name, property, now.Properties[name], request)
	}
	d.schema(where+"[]", old.Items, now.Items, request)
}

// acceptsAsMuch reports what makes a released request invalid or changes its meaning.
func (d *specDiff) acceptsAsMuch(where string, old, now *schema) {
	d.same(where, "default", old.Default, now.Default)
	if now.Pattern != "" {
		d.same(where, "pattern", old.Pattern, now.Pattern)
	}
	if old.Enum == nil && now.Enum != nil {
		d.report(where, "is now restricted to %v", now.Enum)
	}
	for _, name := range now.Required {
		if !slices.Contains(old.Required, name) {
			d.report(where+"."+name, "is now required")
		}
	}
	for _, limit := range [][2]*float64{{old.Minimum, now.Minimum}, {old.MinLength, now.MinLength}, {old.MinItems, now.MinItems}} {
		if was, is := limit[0], limit[1]; is != nil && (was == nil || *is > *was) {
			d.report(where, "minimum raised to %v", *is)
		}
	}
	for _, limit := range [][2]*float64{{old.Maximum, now.Maximum}, {old.MaxLength, now.MaxLength}, {old.MaxItems, now.MaxItems}} {
		if was, is := limit[0], limit[1]; is != nil && (was == nil || *is < *was) {
			d.report(where, "maximum lowered to %v", *is)
		}
	}
}

func TestSpecBreaks(t *testing.T) {
	const badge = "get /v1/badge"
	const create = "post /v1/conversations request application/json"
	one, noDirect := 1.0, []any{"group", "channel"}
	for want, change := range map[string]func(s *spec, in, out *schema){
		"": func(s *spec, in, out *schema) {
			s.Paths["/v1/new"] = s.Paths["/v1/badge"]
			in.Properties["new"], out.Properties["new"] = &schema{}, &schema{}
			out.Required = append(out.Required, "new")
			in.Properties["kind"].Enum = append(in.Properties["kind"].Enum, "new")
			in.Properties["title"].MaxLength = nil
		},
		badge + ": removed": func(s *spec, _, _ *schema) { delete(s.Paths, "/v1/badge") },
		badge + " response 200 application/json.unread: removed": func(_ *spec, _, out *schema) { delete(out.Properties, "unread") },
		create + ".title: is now required":                       func(_ *spec, in, _ *schema) { in.Required = append(in.Required, "title") },
		create + ".title: maximum lowered to 1":                  func(_ *spec, in, _ *schema) { in.Properties["title"].MaxLength = &one },
		create + ".kind: value direct removed":                   func(_ *spec, in, _ *schema) { in.Properties["kind"].Enum = noDirect },
		create + ".peer: type changed from string to integer":    func(_ *spec, in, _ *schema) { in.Properties["peer"].Type = "integer" },
	} {
		current := releasedSpec(t, "0.1.0")
		change(current, current.Components.Schemas["NewConversation"], current.Components.Schemas["Badge"])
		if got := strings.Join(specBreaks(releasedSpec(t, "0.1.0"), current), "\n"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
