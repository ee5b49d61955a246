package shard

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"reflect"
	"sync"
)

// A body is the length of gob's type definitions (4 bytes, little-endian), those definitions, and
// the value. A new gob encoder or decoder costs more than the rest of a small call, so they are
// reused: an encoder remembers its definitions, and a decoder serves those that it has read.
// That rules out interface values, whose types gob defines only when it first meets them.

type encoder struct {
	*gob.Encoder
	out   bytes.Buffer
	types []byte
}

type decoder struct {
	*gob.Decoder
	in bytes.Reader
}

// codecKey identifies a pool. The definitions differ between processes, and are empty for encoders.
type codecKey struct {
	of       reflect.Type
	decoding bool
	types    string
}

const (
	poolsMax = 4096
	typesMax = 16 << 10
)

var (
	poolsMu sync.Mutex
	pools   = map[codecKey]*sync.Pool{}

	errBody = errors.New("the body of a call between shards has no valid type definitions")
)

func poolOf(k codecKey) *sync.Pool {
	poolsMu.Lock()
	defer poolsMu.Unlock()
	if pools[k] == nil {
		if len(pools) >= poolsMax {
			clear(pools)
		}
		pools[k] = new(sync.Pool)
	}
	return pools[k]
}

func encode(v any) ([]byte, error) {
	pool := poolOf(codecKey{of: reflect.TypeOf(v)})
	e, used := pool.Get().(*encoder)
	var first []byte
	if !used {
		e = &encoder{}
		e.Encoder = gob.NewEncoder(&e.out)
		if err := e.Encode(v); err != nil {
			return nil, err
		}
		first = bytes.Clone(e.out.Bytes())
	}
	e.out.Reset()
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	if !used { // only the first encoding has the definitions
		e.types = bytes.Clone(first[:len(first)-e.out.Len()])
	}
	body := binary.LittleEndian.AppendUint32(make([]byte, 0, 4+len(e.types)+e.out.Len()), uint32(len(e.types)))
	body = append(append(body, e.types...), e.out.Bytes()...)
	pool.Put(e)
	return body, nil
}

func decode(body []byte, v any) error {
	if len(body) < 4 || uint64(binary.LittleEndian.Uint32(body)) > uint64(min(len(body)-4, typesMax)) {
		return errBody
	}
	n, body := binary.LittleEndian.Uint32(body), body[4:]
	pool := poolOf(codecKey{reflect.TypeOf(v), true, string(body[:n])})
	d, used := pool.Get().(*decoder)
	if used {
		body = body[n:]
	} else {
		d = &decoder{}
		d.Decoder = gob.NewDecoder(&d.in) // it does not read ahead of an io.ByteReader
	}
	d.in.Reset(body)
	if err := d.Decode(v); err != nil {
		return err
	}
	d.in.Reset(nil)
	pool.Put(d)
	return nil
}
