package repository

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/parleychat/parley"

// root is the directory in which each test runs.
const root = "../../.."

// The tables below name packages by their directories, with "." for the root. A "*" stands for one path element.

// layers ranks the product's packages, lowest first. A package imports only packages of lower layers. An exact name
// takes precedence over a pattern, so a new package needs an entry only if its directory's layer does not suit it.
// Tests and test support have no rank, and may import any layer.
var layers = [][]string{
	// The shared vocabulary, and other packages that import nothing of this module.
	{
		".", "internal/base/invariant", "internal/base/mutant", "internal/shard/handover", "internal/base/expiring", "internal/base/fair",
		"internal/base/yield", "clients/server/admin",
	},
	// Utilities and plain data types.
	{
		"wire", "web", "internal/*", "internal/access/*", "internal/base/config/*", "internal/migrate/importer/*", "internal/base/text/*",
		"internal/base/clock", "internal/shard/mux", "internal/routing/overview", "internal/shard", "internal/shard/values",
	},
	// File formats, and adapters for other systems.
	{
		"auth", "presence", "spans", "tiering/*", "wal", "client/internal/*",
		"internal/events/push", "internal/migrate/importer", "internal/store/kv", "internal/routing/requests", "internal/routing/runs", "internal/routing/shed",
		"internal/access/autotls", "internal/leader/livekit", "internal/base/text/match",
		"internal/cluster/bus", "internal/shard/directory", "internal/routing/merge", "internal/routing/registry",
	},
	// Components that need no storage engine.
	{"client", "gateway", "link", "media", "verify", "internal/store/budget", "internal/base/text/wordlist", "internal/migrate/export"},

	// Storage, replication and the chat rules.
	{"engine", "client/*", "internal/routing/route", "internal/migrate/source"},
	{"internal/chat/rules", "internal/cluster/replica", "internal/backup/shardlog", "internal/backup/encrypted"},
	{"backup", "chat", "internal/cluster/peer", "internal/backup/walrepair"},
	{"logs", "internal/migrate"},

	// What the leader's features share, events, and cluster membership.
	{
		"internal/events", "internal/cluster/member", "internal/cluster/placement",
		"internal/chat/actions", "internal/leader/watch", "internal/leader/work",
	},
	{"internal/events/*", "internal/cluster/recovery/coordinator", "internal/leader/convert", "internal/leader/lastseen", "internal/leader/status"},
	{"internal/leader/hook"},

	// The leader's features, and the request handlers that call them.
	{"internal/leader/*"},
	{"rest", "internal/access/oidcrelay", "internal/leader/request", "internal/leader/send"},
	{"internal/leader"},
	{"cluster"},

	// The parts of a cluster node, and the assembly of a process.
	{"internal/cluster/controlapi", "internal/cluster/datadir"},
	{"internal/cluster/valuestore"},
	{"internal/cluster/backups/restore", "internal/cluster/backups/snapshot", "internal/cluster/term"},
	{"internal/cluster/backups/shipping"},
	{"internal/cluster/*", "internal/cluster/backups/*"},
	{"node"},

	// Programs.
	{"bench/picture", "bench/sockets"},
	{"bench", "bench/*", "demo", "examples/*"},
	{"cmd/*", "clients/js/generate", "bench/benchrecord", "internal/routing/requests/generate", "internal/test/stylecheck"},
}

// A separation keeps some packages away from others, whatever their ranks.
type separation struct {
	from, to []string
	why      string
}

// neverLinks applies to direct and indirect imports, outside tests.
var neverLinks = []separation{
	{
		from: []string{"verify"},
		to:   []string{"chat", "engine", "internal/mls/mlswire", "internal/chat/rules"},
		why:  "verify checks the rules and the engine, so it shares no code with them",
	},
	{
		from: []string{"client", "client/*"},
		to: []string{
			"auth", "engine", "gateway", "media", "presence", "spans", "tiering/*", "wal",
			"internal/cluster/*", "internal/cluster/backups/*", "internal/events/*",
		},
		why: "the client SDK contains no part of the server",
	},
	{
		from: []string{"client"},
		to:   []string{"internal/mls"},
		why:  "only programs that use encryption link the WebAssembly runtime",
	},
	{
		from: []string{"gateway"},
		to: []string{
			"auth", "engine", "presence", "spans", "tiering/*", "wal",
			"internal/cluster/*", "internal/cluster/backups/*", "internal/events/*",
		},
		why: "the gateway handles sockets and frames, and reaches the rest of the server through interfaces",
	},
	{
		from: []string{"link", "internal/routing/route"},
		to:   []string{"engine", "gateway", "tiering/*", "wal"},
		why:  "links carry requests, and know neither sockets nor storage",
	},
	{
		from: []string{"backup", "chat", "engine", "tiering/*", "wal", "internal/chat/rules"},
		to:   []string{"auth", "media", "presence", "verify", "wire"},
		why:  "storage and the rules depend neither on the protocol, nor on the services around them, nor on their checker",
	},
	{
		from: []string{"logs"},
		to:   []string{"chat", "gateway", "presence", "wire", "internal/events/*", "internal/base/redisdial", "internal/chat/rules"},
		why:  "a program that embeds logs compiles no part of the chat server",
	},
	{
		from: []string{"backup", "internal/cluster/member", "internal/cluster/peer", "internal/cluster/placement", "internal/cluster/replica"},
		to:   []string{"chat", "internal/chat/rules"},
		why:  "replication and backup work for any state machine",
	},
}

// neverImports applies to direct imports, in tests too. These packages check a whole server, so they may link all of it.
var neverImports = []separation{
	{
		from: []string{"internal/test/model"},
		to:   []string{"chat", "cluster", "engine", "verify", "internal/leader", "internal/leader/*", "internal/chat/rules"},
		why:  "the reference model is written from the specification, and shares no code with the rules or with verify",
	},
	{
		from: []string{"internal/test/wsconform"},
		to:   []string{"client", "gateway"},
		why:  "the conformance suite has its own WebSocket code",
	},
}

const fileSystem = "github.com/cockroachdb/pebble/v2/vfs"

// libraries confines each large library to a few packages. The longest matching import path applies.
var libraries = map[string]struct {
	in  []string
	why string
}{
	"github.com/lesismal/nbio": {
		in:  []string{"gateway"},
		why: "the poller stays in gateway/nbio*.go, so that the rest is tested without it",
	},
	"github.com/danielgtaylor/huma/v2": {
		in:  []string{"rest"},
		why: "it only parses REST requests and derives their specification",
	},
	"github.com/minio/minio-go/v7": {
		in:  []string{"tiering/object", "internal/base/awskeys", "internal/test/s3test"},
		why: "other packages see only an object store",
	},
	"github.com/redis/rueidis": {
		in:  []string{"presence", "internal/routing/registry", "internal/base/redisdial"},
		why: "other packages see only a registry",
	},
	"github.com/cockroachdb/pebble/v2": {
		in:  []string{"bench", "engine", "verify", "internal/migrate/importer", "internal/store/kv", "internal/migrate/export", "internal/store/pebblecheck"},
		why: "the catalogue belongs to the engine; verify reads it independently, and bench compares the engine with Pebble",
	},
	"github.com/twmb/franz-go": {
		in:  []string{"internal/events/kafka", "internal/test/kafkatest"},
		why: "other packages see only sinks and queues",
	},
	"github.com/nats-io": {
		in:  []string{"internal/cluster/bus"},
		why: "other packages see only connections",
	},
	"github.com/tetratelabs/wazero": {
		in:  []string{"internal/mls"},
		why: "only programs that use encryption link the WebAssembly runtime",
	},
	"go.etcd.io/raft/v3": {
		in:  []string{"internal/cluster/replica"},
		why: "other packages see only a group, its terms and opaque messages",
	},
	"go.opentelemetry.io": {
		in:  []string{"spans"},
		why: "one package decides what a collector learns about messages",
	},
	"github.com/klauspost/compress": {
		in:  []string{"gateway", "tiering/segment", "web", "internal/test/e2eetest", "bench/sockets"},
		why: "only segments, sockets and the web bundle are compressed",
	},
	fileSystem: {
		in: []string{
			"backup", "bench", "chat", "cmd/parley", "demo", "engine", "logs", "media", "node", "tiering/segment", "verify", "wal",
			"internal/store/budget", "internal/cluster/*", "internal/base/directio", "internal/base/durable", "internal/events/push", "internal/store/pebblecheck",
			"internal/access/revocation", "internal/store/kv", "internal/base/logend", "internal/backup/walrepair", "internal/cluster/backups/*", "internal/test/*",
		},
		why: "only packages that store data use the file system whose power tests can cut",
	},
}

// An edge is one import of one file.
type edge struct {
	file string
	from string // the file's package
	to   string // a directory if own is set, and otherwise an import path
	own  bool   // the imported package is in this module
}

func (e edge) inTest() bool { return strings.HasSuffix(e.file, "_test.go") }

// edges returns every import in the module, for all systems and build tags.
func edges(t *testing.T) []edge {
	t.Helper()
	var found []edge
	for _, file := range goFiles(t) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range parsed.Imports {
			e := edge{file: file, from: path.Dir(file), to: strings.Trim(spec.Path.Value, `"`)}
			if within(e.to, module) {
				e.to, e.own = path.Join(".", strings.TrimPrefix(e.to, module)), true
			}
			found = append(found, e)
		}
	}
	return found
}

// within reports whether name is dir or below it.
func within(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, dir+"/")
}

func matches(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matched, err := path.Match(pattern, pkg)
		return err == nil && matched
	})
}

// isTestSupport reports whether a package exists only for tests. Outside internal/test, such a package is named like httptest.
func isTestSupport(pkg string) bool {
	return within(pkg, "internal/test") || strings.HasSuffix(pkg, "test") || pkg == "internal/test/leak"
}

// rank returns the index of a package in layers, or -1.
func rank(pkg string) int {
	if i := slices.IndexFunc(layers, func(layer []string) bool { return slices.Contains(layer, pkg) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(layers, func(layer []string) bool { return matches(layer, pkg) })
}

func TestImportsGoDown(t *testing.T) {
	t.Chdir(root)
	for pkg := range sources(t) {
		if !isTestSupport(pkg) && rank(pkg) < 0 {
			t.Errorf("package %s has no rank: add it to layers in layering_test.go, above everything that it imports", pkg)
		}
	}
	for _, e := range edges(t) {
		if !e.own || e.inTest() || isTestSupport(e.from) {
			continue
		}
		from, to := rank(e.from), rank(e.to)
		switch {
		case isTestSupport(e.to):
			t.Errorf("%s imports %s: product code must not import test support", e.file, e.to)
		case from >= 0 && to >= from:
			t.Errorf("%s (layer %d) imports %s (layer %d): a package may import only lower layers", e.file, from, e.to, to)
		}
	}
}

func TestPackagesStaySeparate(t *testing.T) {
	t.Chdir(root)
	imports := make(map[string][]string)
	for _, e := range edges(t) {
		if !e.own {
			continue
		}
		if !e.inTest() {
			imports[e.from] = append(imports[e.from], e.to)
		}
		for _, rule := range neverImports {
			if matches(rule.from, e.from) && matches(rule.to, e.to) {
				t.Errorf("%s imports %s: %s", e.file, e.to, rule.why)
			}
		}
	}
	for pkg := range imports {
		for linked, chain := range importChains(imports, pkg) {
			for _, rule := range neverLinks {
				if matches(rule.from, pkg) && matches(rule.to, linked) {
					t.Errorf("%s: %s", chain, rule.why)
				}
			}
		}
	}
}

// importChains maps each package that pkg links to a shortest chain of imports that leads to it.
func importChains(imports map[string][]string, pkg string) map[string]string {
	chains := map[string]string{pkg: pkg}
	for queue := []string{pkg}; len(queue) > 0; queue = queue[1:] {
		for _, next := range imports[queue[0]] {
			if chains[next] == "" {
				chains[next] = chains[queue[0]] + " imports " + next
				queue = append(queue, next)
			}
		}
	}
	return chains
}

func TestLibrariesAreConfined(t *testing.T) {
	t.Chdir(root)
	for _, e := range edges(t) {
		if e.own {
			continue
		}
		if e.from == "." && strings.Contains(e.to, ".") {
			t.Errorf("%s imports %s: the root package uses only the standard library", e.file, e.to)
		}
		if e.inTest() && e.to == fileSystem {
			continue // any test may use a disk in memory
		}
		longest := ""
		for library := range libraries {
			if within(e.to, library) && len(library) > len(longest) {
				longest = library
			}
		}
		if rule, confined := libraries[longest]; confined && !matches(rule.in, e.from) {
			t.Errorf("%s imports %s, which only %v may import: %s", e.file, e.to, rule.in, rule.why)
		}
	}
}

// TestLayeringNamesExist keeps a rule from lapsing when its package is renamed.
func TestLayeringNamesExist(t *testing.T) {
	t.Chdir(root)
	patterns := slices.Concat(layers...)
	for _, rule := range slices.Concat(neverLinks, neverImports) {
		patterns = slices.Concat(patterns, rule.from, rule.to)
	}
	packages := slices.Collect(maps.Keys(sources(t)))
	for _, pattern := range patterns {
		if !slices.ContainsFunc(packages, func(pkg string) bool { return matches([]string{pattern}, pkg) }) {
			t.Errorf("layering_test.go names %s, which matches no package", pattern)
		}
	}
}

// TestRulesArePure keeps clocks, randomness, files and the network away from apply, which must
// give the same result on every replay. It lists what is allowed, so a new import needs a decision.
func TestRulesArePure(t *testing.T) {
	t.Chdir(root)
	packages := strings.Fields(`bytes cmp crypto/sha256 encoding/binary encoding/hex errors fmt hash/crc32
		math math/bits slices sort strings sync/atomic time unicode/utf8`)
	for _, own := range []string{"", "/engine", "/internal/invariant", "/internal/mlswire", "/internal/mutant"} {
		packages = append(packages, module+own)
	}
	// These packages also contain impure functions.
	names := map[string][]string{
		"fmt":  {"Errorf", "Sprintf"},
		"time": {"Time", "Duration", "Date", "UnixMicro", "UTC", "Second", "Minute", "Hour"},
		"engine": strings.Fields(`Command CompanionsMax Conversation ErrCorrupt ErrNewerRules EventMax Key Message Result
			Rewinds Row RowMax Slot StreamSize Streams StreamsMax StreamsSize Tx View WideCompanionsMax`),
	}
	files := sources(t)["internal/chat/rules"]
	if len(files) == 0 {
		t.Fatal("internal/chat/rules has no source files")
	}
	for _, file := range files {
		parsed := parse(t, file)
		for _, spec := range parsed.Imports {
			imported := strings.Trim(spec.Path.Value, `"`)
			if spec.Name != nil || !slices.Contains(packages, imported) {
				t.Errorf("%s imports %s: the rules may import only %v, under their own names", file, imported, packages)
			}
		}
		for node := range ast.Preorder(parsed) {
			if s, ok := node.(*ast.SelectorExpr); ok {
				if pkg, ok := s.X.(*ast.Ident); ok && names[pkg.Name] != nil && !slices.Contains(names[pkg.Name], s.Sel.Name) {
					t.Errorf("%s uses %s.%s: the rules may use only %v of that package", file, pkg.Name, s.Sel.Name, names[pkg.Name])
				}
			}
		}
	}
}
