// Package mls runs OpenMLS, compiled to WebAssembly from the crate in clients/mls/crate, without cgo.
//
// An Instance holds the keys of one device and does no I/O. Its state is a set of opaque records
// in scopes: DeviceScope, and one for each conversation. The caller loads a scope before using
// it, and stores what Flush returns before it acts on any result. An operation that fails
// changes nothing. All times are the server's.
package mls

import (
	"bytes"
	"context"
	"crypto/rand"
	"embed"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/parleychat/parley"
)

// Every error of an Instance wraps one of these.
var (
	// ErrInvalid reports input that is malformed, forged or already decrypted.
	ErrInvalid = errors.New("invalid MLS input")
	// ErrNoGroup reports that this device is not in the conversation's group.
	ErrNoGroup = errors.New("no MLS group")
	// ErrWrongEpoch reports a ciphertext of another group or epoch.
	ErrWrongEpoch = errors.New("wrong MLS epoch")
	// ErrReplay reports a welcome or join for an epoch that this device has already reached.
	ErrReplay = errors.New("replayed MLS handshake")
	// ErrNoUser reports a user without a device in the group.
	ErrNoUser = errors.New("user is not in the MLS group")
	// ErrState reports a call out of order, such as one on a scope that is not loaded.
	ErrState = errors.New("wrong MLS state")
	// ErrCorrupt reports stored records that cannot be read.
	ErrCorrupt = errors.New("corrupt MLS state")
	// ErrTrap reports that the module crashed or was closed. Discard the Instance and load a new one.
	ErrTrap = errors.New("MLS module trapped")
)

// statuses is indexed by the first byte of a response. See clients/mls/crate/src/error.rs.
var statuses = [...]error{nil, ErrInvalid, ErrNoGroup, ErrWrongEpoch, ErrReplay, ErrNoUser, ErrState, ErrCorrupt}

// FS holds the module, as mls.wasm.
//
//go:embed mls.wasm
var FS embed.FS

// shared is the compiled module, which lives as long as the process.
var shared struct {
	sync.Mutex
	runtime wazero.Runtime
	module  wazero.CompiledModule
}

func compile(ctx context.Context, cacheDir string) (wazero.Runtime, wazero.CompiledModule, error) {
	shared.Lock()
	defer shared.Unlock()
	var err error
	if shared.module == nil && cacheDir != "" {
		// The cache only saves time, so an unusable one is ignored.
		if cache, err := wazero.NewCompilationCacheWithDir(cacheDir); err == nil {
			shared.runtime, shared.module, _ = compileWith(ctx, wazero.NewRuntimeConfig().WithCompilationCache(cache))
		}
	}
	if shared.module == nil {
		shared.runtime, shared.module, err = compileWith(ctx, wazero.NewRuntimeConfig())
	}
	return shared.runtime, shared.module, err
}

func compileWith(ctx context.Context, config wazero.RuntimeConfig) (wazero.Runtime, wazero.CompiledModule, error) {
	code, err := FS.ReadFile("mls.wasm")
	if err != nil {
		return nil, nil, err
	}
	runtime := wazero.NewRuntimeWithConfig(ctx, config)
	_, err = runtime.NewHostModuleBuilder("host").NewFunctionBuilder().
		WithGoModuleFunction(api.GoModuleFunc(random), []api.ValueType{api.ValueTypeI32, api.ValueTypeI32}, nil).
		Export("random").Instantiate(ctx)
	if err != nil {
		return nil, nil, errors.Join(err, runtime.Close(ctx))
	}
	module, err := runtime.CompileModule(ctx, code)
	if err != nil {
		return nil, nil, errors.Join(err, runtime.Close(ctx))
	}
	return runtime, module, nil
}

// random fills the module's buffer. wazero turns a panic into a trap.
func random(_ context.Context, module api.Module, stack []uint64) {
	buffer, ok := module.Memory().Read(api.DecodeU32(stack[0]), api.DecodeU32(stack[1]))
	if !ok {
		panic("random buffer is out of range")
	}
	if _, err := rand.Read(buffer); err != nil {
		panic(err)
	}
}

// Instance is the MLS state of one device. It is not safe for concurrent use.
type Instance struct {
	module       api.Module
	reserve, run api.Function
	request      []byte
	trap         error
}

// New returns an empty Instance. The first call in a process compiles the module, which takes
// about a second unless cacheDir holds the result of an earlier run. cacheDir may be empty. It
// holds machine code, so other users must not be able to write to it.
func New(cacheDir string) (*Instance, error) {
	ctx := context.Background()
	runtime, compiled, err := compile(ctx, cacheDir)
	if err != nil {
		return nil, fmt.Errorf("compile the MLS module: %w", err)
	}
	module, err := runtime.InstantiateModule(ctx, compiled, wazero.NewModuleConfig().WithName(""))
	if err != nil {
		return nil, fmt.Errorf("start the MLS module: %w", err)
	}
	return &Instance{module: module, reserve: module.ExportedFunction("reserve"), run: module.ExportedFunction("run")}, nil
}

// Close frees the instance's memory. Changes that were not flushed are lost.
func (m *Instance) Close() error {
	m.trap = fmt.Errorf("%w: the instance is closed", ErrTrap)
	return m.module.Close(context.Background())
}

// call runs one operation. clients/mls/crate/src/abi.rs describes requests and responses.
func (m *Instance) call(op string, scope parley.ConversationID, now time.Time, args ...[]byte) (*fields, error) {
	if m.trap != nil {
		return &fields{}, m.trap
	}
	request := appendField(m.request[:0], []byte(op))
	request = appendField(request, scope[:])
	request = appendField(request, number(uint64(max(now.UnixMilli(), 0))))
	for _, arg := range args {
		request = appendField(request, arg)
	}
	response, err := m.exchange(request)
	clear(request)
	if cap(request) <= 64<<10 {
		m.request = request
	}
	if err != nil {
		m.trap = fmt.Errorf("%w in %s: %w", ErrTrap, op, err)
		return &fields{}, m.trap
	}
	if status := statuses[response[0]]; status != nil {
		return &fields{}, fmt.Errorf("%w: %s", status, response[1:])
	}
	return &fields{response[1:]}, nil
}

func (m *Instance) exchange(request []byte) ([]byte, error) {
	ctx, memory := context.Background(), m.module.Memory()
	stack := []uint64{uint64(len(request))}
	if err := m.reserve.CallWithStack(ctx, stack); err != nil {
		return nil, err
	}
	if !memory.Write(api.DecodeU32(stack[0]), request) {
		return nil, errors.New("request is out of range")
	}
	if err := m.run.CallWithStack(ctx, stack); err != nil {
		return nil, err
	}
	at := api.DecodeU32(stack[0])
	size, _ := memory.ReadUint32Le(at)
	response, _ := memory.Read(at+4, size)
	if len(response) == 0 {
		return nil, errors.New("response is out of range")
	}
	return bytes.Clone(response), nil
}

func appendField(to, field []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(to, uint32(len(field))), field...)
}

func number(n uint64) []byte { return binary.LittleEndian.AppendUint64(nil, n) }

func flag(set bool) []byte {
	if set {
		return number(1)
	}
	return number(0)
}

// fields reads a response. After its end, and after an error, every field is a zero value.
type fields struct{ rest []byte }

func (f *fields) more() bool { return len(f.rest) > 0 }

func (f *fields) bytes() []byte {
	if !f.more() {
		return nil
	}
	end := 4 + binary.LittleEndian.Uint32(f.rest)
	field := f.rest[4:end:end]
	f.rest = f.rest[end:]
	if len(field) == 0 {
		return nil
	}
	return field
}

func (f *fields) number() uint64 {
	var n [8]byte
	copy(n[:], f.bytes())
	return binary.LittleEndian.Uint64(n[:])
}

func (f *fields) id() (id [16]byte) {
	copy(id[:], f.bytes())
	return id
}

// list reads a count and that many items.
func list[T any](f *fields, item func() T) []T {
	var items []T
	for range f.number() {
		items = append(items, item())
	}
	return items
}

func (f *fields) users() []UserHash {
	return list(f, func() UserHash { return f.id() })
}
