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

// The tables below name packages by their directories, with "." for the root. "/..." includes the packages below.

// A separation keeps some packages away from others, whatever their ranks.
type separation struct {
	from, to []string
	why      string
}

// neverLinks applies to direct and indirect imports, outside tests.
var neverLinks = []separation{
	{
		from: []string{"internal/verify"},
		to:   []string{"engine", "internal/chat/...", "internal/mls/..."},
		why:  "verify checks the rules and the engine, so it shares no code with them",
	},
	{
		from: []string{"client/..."},
		to:   []string{"tiering/...", "wal", "internal/base/tracing", "internal/shard/..."},
		why:  "the client SDK contains no part of the server",
	},
	{
		from: []string{"client"},
		to:   []string{"internal/mls"},
		why:  "only programs that use encryption link the WebAssembly runtime",
	},
	{
		from: []string{"gateway"},
		to:   []string{"engine", "tiering/...", "wal", "internal/access/auth", "internal/base/tracing", "internal/shard/..."},
		why:  "the gateway handles sockets and frames, and reaches the rest of the server through interfaces",
	},
	{
		from: []string{"internal/routing/..."},
		to:   []string{"tiering/...", "wal"},
		why:  "links carry requests, and know nothing of storage",
	},
	{
		from: []string{"engine", "tiering/...", "wal", "internal/backup", "internal/chat", "internal/chat/rules"},
		to:   []string{"wire", "internal/access/auth", "internal/media", "internal/verify"},
		why:  "storage and the rules depend neither on the protocol, nor on the services around them, nor on their checker",
	},
	{
		from: []string{"logs"},
		to:   []string{"gateway", "wire", "internal/base/redisdial", "internal/chat/..."},
		why:  "a program that embeds logs compiles no part of the chat server",
	},
	{
		from: []string{"internal/cluster/member", "internal/cluster/peer", "internal/cluster/placement", "internal/cluster/replica"},
		to:   []string{"internal/chat/..."},
		why:  "replication works for any state machine",
	},
}

// neverImports applies to direct imports, in tests too. These packages check a whole server, so they may link all of it.
var neverImports = []separation{
	{
		from: []string{"internal/test/model"},
		to:   []string{"engine", "internal/chat/...", "internal/leader/...", "internal/verify"},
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
		in:  []string{"internal/rest"},
		why: "it only parses REST requests and derives their specification",
	},
	"github.com/minio/minio-go/v7": {
		in:  []string{"tiering/object", "internal/base/awskeys", "internal/test/s3test"},
		why: "other packages see only an object store",
	},
	"github.com/redis/rueidis": {
		in:  []string{"internal/leader/presence", "internal/routing/registry", "internal/base/redisdial"},
		why: "other packages see only a registry",
	},
	"github.com/cockroachdb/pebble/v2": {
		in: []string{
			"bench", "engine", "internal/migrate/export", "internal/migrate/importer", "internal/store/kv", "internal/store/pebblecheck",
			"internal/verify",
		},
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
		in:  []string{"internal/base/tracing"},
		why: "one package decides what a collector learns about messages",
	},
	"github.com/klauspost/compress": {
		in:  []string{"gateway", "tiering/segment", "web", "internal/test/e2eetest", "bench/sockets"},
		why: "only segments, sockets and the web bundle are compressed",
	},
	fileSystem: {
		in: []string{
			"bench", "cmd/parley/...", "engine", "logs", "node", "tiering/segment", "wal",
			"internal/access/revocation", "internal/backup/...", "internal/base/directio", "internal/base/durable", "internal/base/logend",
			"internal/chat", "internal/cluster/...", "internal/events/push", "internal/media", "internal/store/...", "internal/test/...",
			"internal/verify",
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
		dir, below := strings.CutSuffix(pattern, "/...")
		return pkg == dir || (below && within(pkg, dir))
	})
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
	var patterns []string
	for _, rule := range slices.Concat(neverLinks, neverImports) {
		patterns = slices.Concat(patterns, rule.from, rule.to)
	}
	for _, rule := range libraries {
		patterns = append(patterns, rule.in...)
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
	for _, own := range []string{"", "/engine", "/internal/base/invariant", "/internal/base/mutant", "/internal/mls/mlswire"} {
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
