package parley_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/parleychat/parley"

// layers says which packages of this module each package may import. Every
// package may also import the root, internal/invariant and internal/mutant.
// Imports go down, never sideways, never up; a change of the architecture is a
// line here.
var layers = map[string][]string{
	"":                                 {},
	"internal/invariant":               {},
	"internal/mutant":                  {},
	"internal/leak":                    {},
	"internal/test/testenv":            {},
	"internal/child":                   {},
	"internal/redistest":               {"internal/child"},
	"internal/s3test":                  {"internal/child"},
	"internal/cluster/clock":           {},
	"internal/timing":                  {},
	"internal/release":                 {},
	"internal/access/revocation":       {},
	"internal/access/tokenid":          {},
	"internal/access/ratelimit":        {},
	"internal/shed":                    {"wire"},
	"internal/cluster/overview":        {},
	"internal/cluster/values":          {},
	"internal/cluster/shard":           {},
	"internal/cluster/shard/shardtest": {"internal/cluster/shard", "internal/cluster/values"},
	"internal/cluster/directory":       {"internal/cluster/shard"},
	"internal/cluster/merge":           {"internal/cluster/shard"},
	"internal/cluster/placement":       {"internal/cluster/shard", "internal/cluster/values", "internal/cluster/peer"},
	"internal/cluster/recovery":        {"internal/cluster/shard", "internal/cluster/peer", "internal/cluster/placement", "internal/cluster/replica"},
	"internal/cluster/bus":             {"internal/text/textfile"},
	"internal/test/natstest":           {"internal/child"},
	"internal/durable":                 {},
	"internal/text/textfile":           {},
	"internal/text/textfold":           {},
	"internal/text/match":              {},
	"internal/text/textcut":            {},
	"internal/config/awskeys":          {},
	"internal/config":                  {},
	"internal/cgroup":                  {},
	"internal/importer":                {"internal/importer/digest"},
	"internal/importer/digest":         {},
	"internal/pebblecheck":             {},
	"wal":                              {"internal/durable", "internal/elastic", "internal/timing"},
	"internal/elastic":                 {},
	"internal/budget":                  {"tiering/segment"},
	"internal/direct":                  {},
	"internal/offheap":                 {},
	"internal/prefetch":                {},
	"tiering/segment":                  {"internal/direct"},
	"tiering/object":                   {"internal/config/awskeys"},
	"wire":                             {},
	"auth":                             {"internal/cluster/values"},
	"web":                              {},
	"spans":                            {"internal/text/textfile"},
	"presence":                         {"internal/redisdial"},
	"internal/redisdial":               {},
	"internal/cluster/registry":        {"wire", "internal/redisdial"},
	"media":                            {"internal/text/textcut", "internal/cluster/clock", "internal/cluster/shard", "internal/cluster/values", "tiering/object", "internal/durable", "internal/userfile"},
	"internal/userfile":                {},
	"engine":                           {"internal/cluster/clock", "internal/cluster/shard", "internal/pebblecheck", "wal", "tiering/segment", "tiering/object", "internal/durable", "internal/offheap", "internal/prefetch", "internal/timing", "internal/budget"},
	"internal/cluster/shardlog":        {"internal/access/revocation", "internal/cluster/shard", "engine", "tiering/object"},
	"backup":                           {"internal/cluster/shard", "internal/cluster/shardlog", "internal/access/revocation", "engine", "wal", "tiering/object", "internal/durable"},
	"client":                           {"wire", "client/internal/journal", "client/internal/layer", "internal/text/match"},
	"client/internal/archive":          {"wire"},
	"client/internal/journal":          {},
	"client/internal/layer":            {"wire"},
	"client/e2ee":                      {"client", "client/internal/archive", "client/internal/journal", "client/internal/layer", "internal/mls", "internal/mlswire", "wire"},
	"internal/mls":                     {},
	"internal/mlswire":                 {},
	"internal/mlswire/mlstest":         {"internal/mlswire"},
	"bench":                            {"client", "wire", "chat", "engine", "wal", "internal/offheap", "internal/prefetch", "auth", "tiering/object", "bench/sockets", "bench/picture", "internal/child"},
	"bench/picture":                    {},
	"bench/fleet":                      {"bench/picture"},
	"bench/sockets":                    {"wire", "auth"},
	"bench/echo":                       {"gateway", "wire", "bench/sockets"},
	"internal/rules":                   {"engine", "internal/mlswire"},
	"chat":                             {"internal/text/textfold", "internal/cluster/clock", "internal/access/revocation", "internal/access/ratelimit", "internal/rules", "internal/mlswire", "internal/cluster/directory", "internal/cluster/shard", "internal/cluster/values", "engine", "wal", "tiering/segment", "internal/durable"},
	"internal/events":                  {"internal/rules", "internal/cluster/shard", "chat", "engine", "wal"},
	"internal/events/push":             {"internal/text/textcut", "internal/durable"},
	"internal/events/push/pushtest":    {"internal/events/push"},
	"internal/events/notify":           {"internal/text/textcut", "internal/cluster/shard", "chat", "internal/events", "internal/events/push"},
	"internal/events/webhook":          {"internal/text/textfile", "internal/events"},
	"internal/events/hook":             {"chat", "media", "internal/events/webhook"},
	"internal/events/kafka":            {"internal/config/awskeys", "chat", "internal/events", "internal/events/push"},
	"internal/test/kafkatest":          {"internal/child"},
	"internal/test/eventbench":         {"internal/child", "internal/test/kafkatest"},
	"cluster":                          {"internal/leader", "internal/leader/work", "internal/events/hook", "chat", "wire", "media", "internal/leader/streaming"},
	"rest":                             {"internal/cluster/overview", "internal/leader/activity", "internal/leader/search", "internal/cluster/clock", "internal/leader/usecase", "internal/cluster/shard", "internal/cluster/merge", "internal/cluster/values", "internal/events", "internal/events/hook", "internal/importer/digest", "chat", "auth", "media", "internal/timing", "internal/access/tokenid", "internal/leader/streaming"},
	"gateway":                          {"internal/text/textfile", "internal/access/tokenid", "wire", "internal/prefetch", "internal/shed", "internal/timing"},
	"link":                             {"internal/cluster/mux", "internal/requests", "internal/cluster/registry", "wire", "internal/access/tokenid", "internal/cluster/shard"},
	"internal/cluster/route":           {"internal/requests", "internal/cluster/registry", "link", "wire", "internal/cluster/merge", "internal/cluster/shard"},
	"internal/cluster/replica":         {"internal/cluster/clock", "engine", "wal", "internal/durable", "internal/cluster/shard", "internal/elastic"},
	"internal/cluster/mux":             {},
	"internal/cluster/peer":            {"internal/cluster/mux", "internal/text/textfile", "internal/cluster/clock", "internal/cluster/shard", "internal/cluster/replica", "internal/durable"},
	"internal/cluster/member":          {"internal/cluster/clock", "internal/cluster/shard", "internal/cluster/peer", "internal/cluster/replica", "engine", "wal", "internal/durable"},
	"node":                             {"internal/cluster/recovery", "internal/cluster/shardlog", "internal/cluster/mux", "internal/cluster/overview", "internal/text/textfile", "internal/cluster/clock", "internal/access/revocation", "internal/release", "internal/cluster/registry", "internal/cluster/bus", "internal/cluster/placement", "internal/cluster/route", "internal/cluster/shard", "internal/cluster/member", "internal/cluster/peer", "internal/cluster/replica", "internal/cluster/values", "internal/durable", "wal", "internal/events", "internal/events/hook", "internal/events/kafka", "internal/events/notify", "internal/events/push", "internal/events/webhook", "backup", "tiering/object", "client", "gateway", "link", "cluster", "rest", "presence", "media", "chat", "engine", "auth", "wire", "web", "spans", "internal/timing", "internal/budget"},
	"verify":                           {"internal/pebblecheck", "wal", "tiering/segment"},
	"demo":                             {"chat", "engine", "client", "client/e2ee", "media"},
	"cmd/parley":                       {"internal/cluster/recovery", "internal/cluster/shardlog", "internal/text/textfile", "internal/cluster/clock", "internal/rules", "internal/release", "presence", "internal/cluster/placement", "internal/cluster/shard", "node", "client/e2ee", "internal/cluster/member", "internal/cluster/peer", "internal/cluster/replica", "internal/events/webhook", "internal/config", "internal/cgroup", "internal/importer", "backup", "client", "bench", "bench/picture", "bench/echo", "bench/fleet", "bench/sockets", "gateway", "demo", "auth", "verify", "engine", "wal", "tiering/segment", "tiering/object"},

	"internal/leader":            {"internal/leader/search", "chat", "internal/events/hook", "internal/leader/attach", "internal/leader/badge", "internal/leader/deliver", "internal/leader/encryption", "internal/leader/expiry", "internal/leader/lastseen", "internal/leader/people", "internal/leader/purge", "internal/leader/request", "internal/leader/send", "internal/leader/status", "internal/leader/watch", "internal/leader/work", "wire", "internal/leader/streaming"},
	"internal/leader/activity":   {"engine", "internal/rules"},
	"internal/leader/streaming":  {"chat", "internal/events/hook", "internal/leader/watch", "internal/leader/work", "wire"},
	"internal/leader/attach":     {"chat", "engine", "internal/rules", "internal/leader/convert", "internal/leader/work", "internal/cluster/shard", "internal/userfile", "media", "wire"},
	"internal/leader/badge":      {"chat", "wire"},
	"internal/leader/convert":    {"internal/leader/usecase", "chat", "wire"},
	"internal/leader/deliver":    {"internal/cluster/registry", "chat", "internal/leader/convert", "internal/leader/watch", "internal/leader/work", "internal/cluster/shard", "wire"},
	"internal/leader/encryption": {"internal/access/ratelimit", "chat", "internal/leader/convert", "internal/leader/work", "internal/cluster/shard", "wire"},
	"internal/leader/expiry":     {"chat", "internal/rules", "internal/leader/work"},
	"internal/leader/lastseen":   {"chat", "internal/leader/work"},
	"internal/leader/people":     {"internal/leader/usecase", "chat", "internal/leader/convert", "internal/leader/lastseen", "internal/leader/status", "internal/leader/watch", "internal/leader/work", "internal/access/tokenid", "wire"},
	"internal/leader/purge":      {"chat", "engine", "internal/rules", "internal/leader/work", "internal/cluster/shard"},
	"internal/leader/request":    {"internal/leader/search", "internal/text/textcut", "internal/leader/usecase", "internal/requests", "chat", "internal/leader/attach", "internal/leader/badge", "internal/leader/convert", "internal/leader/deliver", "internal/leader/encryption", "internal/leader/people", "internal/leader/work", "internal/cluster/shard", "wire", "internal/leader/streaming"},
	"internal/leader/search":     {"chat", "engine", "internal/cluster/shard", "internal/text/match"},
	"internal/leader/send":       {"chat", "internal/events/hook", "internal/leader/convert", "internal/leader/work", "internal/shed", "internal/timing", "wire", "internal/leader/streaming"},
	"internal/leader/status":     {"internal/cluster/shard"},
	"internal/leader/usecase":    {"chat"},
	"internal/leader/watch":      {"wire"},
	"internal/leader/work":       {"chat", "wire"},

	"clients/js/generate": {},

	"internal/requests":          {"wire"},
	"internal/requests/generate": {},

	"examples/assistant": {"client"},
	"examples/embedded":  {"engine"},

	"internal/test/sim":               {"internal/cluster/clock", "internal/test/simdisk", "chat", "engine", "wal", "verify", "internal/mlswire/mlstest"},
	"internal/test/simdisk":           {},
	"internal/test/clustersim":        {"internal/cluster/placement", "internal/cluster/directory", "internal/cluster/clock", "internal/test/simdisk", "chat", "engine", "internal/cluster/replica", "internal/durable", "internal/cluster/merge", "internal/cluster/shard", "internal/cluster/values"},
	"internal/test/clustertest":       {},
	"internal/test/gatewaytest":       {},
	"internal/test/idletest":          {"internal/cluster/directory", "internal/cluster/shard", "internal/cluster/shard/shardtest", "internal/leader/status"},
	"internal/test/crashtest":         {"verify", "client", "auth", "wire"},
	"internal/test/apitest":           {},
	"internal/test/e2eetest":          {},
	"internal/test/model":             {"internal/cluster/shard", "tiering/object", "node", "client", "auth", "wire"},
	"internal/test/wsconform":         {"auth", "wire"},
	"internal/test/wsconform/mutants": {},
	"internal/benchwatch":             {},
	"internal/stylecheck":             {},
	"internal/test/deploytest":        {"client"},
	"internal/test/compat":            {},
	"internal/test/goactor":           {"client", "client/e2ee"},

	"internal/test/server":         {"auth", "internal/child", "internal/s3test", "internal/cluster/peer", "internal/cluster/placement", "internal/cluster/shard"},
	"internal/test/scenario":       {"internal/test/server", "client", "client/e2ee", "auth", "wire"},
	"internal/test/scenario/stage": {"internal/test/scenario"},
}

// testLayers says what the tests of a package may import besides: what makes the
// thing that is tested. Every test may also import the one file system, to be on
// a disk in memory.
var testLayers = map[string][]string{
	"verify":             {"chat", "internal/rules", "engine", "tiering/object", "internal/cluster/replica", "internal/mlswire/mlstest"}, // a folder to judge
	"chat":               {"tiering/object", "internal/cluster/shard/shardtest", "tiering/segment", "internal/mlswire/mlstest"},          // a place for what is old, to lose it
	"demo":               {"node", "verify"},                                                                                             // a server to live on, and a judge of the folder
	"examples/assistant": {"node"},
	"node":               {"verify", "internal/access/tokenid", "internal/child", "internal/redistest", "internal/s3test", "internal/events/push/pushtest", "internal/test/kafkatest", "internal/test/compat", "tiering/segment", "internal/mlswire", "internal/mlswire/mlstest"}, // a cluster to lose, and a place for files
	"bench":              {"internal/s3test"},                                                                                                                                                                                                                                     // a server for what is old
	"link":               {"gateway"},                                                                                                                                                                                                                                             // sockets at the other end

	"cluster":              {"link", "internal/access/tokenid", "engine", "presence", "internal/mlswire/mlstest", "internal/leader/convert", "internal/leader/people", "internal/leader/request", "internal/leader/watch", "internal/cluster/shard", "internal/cluster/shard/shardtest", "internal/cluster/values"},
	"rest":                 {"engine", "internal/rules", "internal/cluster/shard/shardtest"},
	"internal/leader/send": {"engine"},

	"internal/leader/activity": {"chat"},

	"internal/leader/purge":  {"verify"},
	"internal/events":        {"internal/cluster/shard/shardtest"},
	"internal/leader/status": {"presence", "internal/cluster/shard/shardtest"},

	"internal/cluster/registry": {"internal/redistest"},
	"presence":                  {"internal/redistest"}, // a cluster to lose

	"backup":         {"internal/s3test"}, // a place to keep them
	"tiering/object": {"internal/s3test"}, // servers to lose
	"media":          {"internal/s3test", "internal/cluster/shard/shardtest"},
	"cmd/parley":     {"chat", "internal/child", "internal/test/compat", "internal/redistest", "internal/s3test"}, // a store of last year; the released flags

	"internal/cluster/shard":     {"internal/cluster/shard/shardtest"},
	"internal/cluster/directory": {"internal/cluster/shard/shardtest"},
	"internal/cluster/bus":       {"internal/child", "internal/test/natstest"},
	"internal/cluster/route":     {"internal/cluster/mux", "internal/cluster/peer"},
	"internal/cluster/member":    {"internal/child"},
	"internal/events/push":       {"internal/events/push/pushtest"},
	"internal/events/kafka":      {"internal/test/kafkatest"},
	"internal/test/crashtest":    {"internal/test/kafkatest", "internal/child"},

	"internal/test/apitest": {"client", "wire", "internal/mlswire/mlstest"},      // raw connections to a server process
	"internal/test/compat":  {"wire", "client", "client/e2ee", "internal/child"}, // the protocol schema; the released devices

	"internal/events/notify": {"internal/mlswire/mlstest"},
	"internal/mlswire":       {"internal/mlswire/mlstest"},
	"internal/rules":         {"internal/mlswire/mlstest"},
	"client/e2ee":            {"node", "chat", "auth", "backup", "verify", "tiering/object", "internal/mlswire/mlstest"},
	"internal/test/e2eetest": {"client", "client/e2ee", "wire", "internal/child", "internal/mls", "internal/events/push/pushtest", "internal/s3test"},

	"internal/cluster/replica":  {"chat"},
	"internal/test/gatewaytest": {"client"},
	"internal/test/clustertest": {"internal/cluster/member", "internal/s3test", "internal/cluster/recovery", "internal/test/compat", "client", "chat", "internal/test/natstest", "internal/cluster/peer", "internal/cluster/placement", "internal/cluster/shard"},
}

const simulatedDisk = "github.com/cockroachdb/pebble/v2/vfs"

// foreign says which packages may import a library that we keep in its place,
// and why.
var foreign = map[string]struct {
	in  []string
	why string
}{
	"github.com/lesismal/nbio":         {[]string{"gateway"}, "the poller stays in gateway/nbio*.go; our logic is tested without it"},
	"github.com/danielgtaylor/huma/v2": {[]string{"rest"}, "what derives the specification reads requests, and nothing else"},
	"github.com/minio/minio-go/v7":     {[]string{"tiering/object", "internal/s3test", "internal/config/awskeys"}, "a store is an interface; who uses one knows nothing of S3"},
	"github.com/redis/rueidis":         {[]string{"presence", "internal/cluster/registry", "internal/redisdial"}, "a registry is an interface; who uses one knows nothing of Redis"},
	"github.com/cockroachdb/pebble/v2": {[]string{"engine", "internal/budget", "verify", "internal/pebblecheck", "internal/importer", "bench"}, "the catalogue is the engine's; its judge reads it alone, and bench compares itself with it"},
	"github.com/twmb/franz-go":         {[]string{"internal/events/kafka"}, "other packages see only sinks and queues"},
	"github.com/nats-io":               {[]string{"internal/cluster/bus"}, "other packages see only connections"},
	"github.com/tetratelabs/wazero":    {[]string{"internal/mls"}, "only programs that use encryption link the WebAssembly runtime"},
	"go.etcd.io/raft/v3":               {[]string{"internal/cluster/replica"}, "other packages see only a group, its terms and opaque messages"},
	"go.opentelemetry.io":              {[]string{"spans"}, "a collector is told of messages in one place, where it is seen what of them"},
	"github.com/klauspost/compress":    {[]string{"tiering/segment", "gateway", "internal/test/e2eetest"}, "what is packed is a matter of the segment's format, and of the sockets"},
	simulatedDisk:                      {[]string{"wal", "internal/budget", "internal/events/push", "internal/pebblecheck", "internal/direct", "internal/durable", "tiering/segment", "media", "engine", "chat", "node", "backup", "verify", "demo", "internal/cluster/replica", "internal/cluster/peer", "internal/cluster/member", "internal/test/clustersim", "internal/test/sim", "internal/test/simdisk", "internal/test/crashtest", "cmd/parley", "examples/embedded", "bench"}, "the one file system, so that tests can cut its power"},
}

func TestImportsGoDown(t *testing.T) {
	err := filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && file != "." && (d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".") || hasModule(file)) {
			return fs.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(file, ".go") {
			return nil
		}
		return checkImports(t, filepath.ToSlash(file))
	})
	if err != nil {
		t.Fatal(err)
	}
}

func checkImports(t *testing.T, file string) error {
	pkg := path.Dir(file)
	if pkg == "." {
		pkg = ""
	}
	allowed, known := layers[pkg]
	if !known {
		t.Errorf("%s: package %q is not in the table of layers", file, pkg)
		return nil
	}
	if strings.HasSuffix(file, "_test.go") {
		allowed = slices.Concat(allowed, testLayers[pkg])
	}
	src, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, src, parser.ImportsOnly)
	if err != nil {
		return err
	}
	for _, spec := range parsed.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return err
		}
		checkImport(t, file, pkg, imported, allowed)
	}
	return nil
}

func checkImport(t *testing.T, file, pkg, imported string, allowed []string) {
	if own, ok := strings.CutPrefix(imported, module); ok {
		own = strings.TrimPrefix(own, "/")
		if own == "internal/test/server" && strings.HasSuffix(file, "_test.go") {
			return
		}
		if own == "" || own == "internal/invariant" || own == "internal/mutant" || own == "internal/leak" || own == "internal/test/testenv" || own == pkg || slices.Contains(allowed, own) {
			return
		}
		t.Errorf("%s imports %s: %q may import only %v", file, imported, pkg, allowed)
		return
	}
	if pkg == "" && strings.Contains(imported, ".") {
		t.Errorf("%s imports %s: the root speaks the standard library only", file, imported)
	}
	longest, rule := "", []string(nil)
	for prefix, f := range foreign {
		if (imported == prefix || strings.HasPrefix(imported, prefix+"/")) && len(prefix) > len(longest) {
			longest, rule = prefix, f.in
		}
	}
	if strings.HasSuffix(file, "_test.go") && imported == simulatedDisk {
		return
	}
	if longest != "" && !slices.Contains(rule, pkg) {
		t.Errorf("%s imports %s, which belongs to %v: %s", file, imported, rule, foreign[longest].why)
	}
}

// TestRulesArePure keeps clocks, randomness, files and the network away from apply, which must
// give the same result on every replay. It lists what is allowed, so a new import needs a decision.
func TestRulesArePure(t *testing.T) {
	packages := strings.Fields(`bytes cmp crypto/sha256 encoding/binary encoding/hex errors fmt hash/crc32
		math math/bits slices sort strings sync/atomic time unicode/utf8`)
	// These packages also contain impure functions.
	names := map[string][]string{
		"fmt":  {"Errorf", "Sprintf"},
		"time": {"Time", "Duration", "Date", "UnixMicro", "UTC", "Second", "Minute", "Hour"},
		"engine": strings.Fields(`Command CompanionsMax Conversation ErrCorrupt ErrNewerRules EventMax Key Message Result
			Rewinds Row RowMax Slot StreamSize Streams StreamsMax StreamsSize Tx View`),
	}
	files := sources(t)["internal/rules"]
	if len(files) == 0 {
		t.Fatal("internal/rules has no source files")
	}
	for _, file := range files {
		parsed := parse(t, file)
		for _, spec := range parsed.Imports {
			imported := strings.Trim(spec.Path.Value, `"`)
			if spec.Name != nil || !strings.HasPrefix(imported, module) && !slices.Contains(packages, imported) {
				t.Errorf("%s imports %s: the rules may import only %v and lower layers, under their own names", file, imported, packages)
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
