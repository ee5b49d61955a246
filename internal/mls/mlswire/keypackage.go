package mlswire

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// KeyPackage holds the fields of a key package that the key directory uses.
type KeyPackage struct {
	InitKey      [32]byte // unique to the package
	SignatureKey [32]byte // Ed25519
	User         [16]byte // the UserHash in the credential
	Device       [16]byte // the device ID in the credential

	// NotBefore and NotAfter are the lifetime, in seconds since 1970.
	NotBefore, NotAfter uint64
}

var errPackageFraming = errors.New("malformed MLS key package")

// ParseKeyPackage parses an MLSMessage with a KeyPackage and validates it as far as that
// is possible without a group (RFC 9420, sections 7.3 and 10.1): cipher suite 1, a basic
// credential of 32 bytes, usable keys, capabilities and both signatures.
// The caller checks the lifetime and the credential's owner.
func ParseKeyPackage(b []byte) (KeyPackage, error) {
	r := reader{b: b}
	if r.u16() != versionMLS10 || r.u16() != formatKeyPackage {
		return KeyPackage{}, errors.New("not an MLS 1.0 key package")
	}
	start := r.b
	version, suite, initKey := r.u16(), r.u16(), r.vector()
	if !r.bad && (version != versionMLS10 || suite != cipherSuite) {
		return KeyPackage{}, fmt.Errorf("protocol version %d with cipher suite %d is not supported; use version 1 with suite 1", version, suite)
	}
	leaf, err := readLeaf(&r)
	if err != nil {
		return KeyPackage{}, err
	}
	r.extensionTypes()
	signed := start[:len(start)-len(r.b)]
	signature := r.vector()
	switch {
	case !r.done():
		return KeyPackage{}, errPackageFraming
	case len(leaf.identity) != 32:
		return KeyPackage{}, fmt.Errorf("the credential's identity has %d bytes instead of 32", len(leaf.identity))
	case len(leaf.signatureKey) != ed25519.PublicKeySize:
		return KeyPackage{}, fmt.Errorf("the signature key has %d bytes instead of 32", len(leaf.signatureKey))
	case !ed25519.Verify(leaf.signatureKey, SignContent("LeafNodeTBS", leaf.signed), leaf.signature):
		return KeyPackage{}, errors.New("the leaf node's signature is invalid")
	case !ed25519.Verify(leaf.signatureKey, SignContent("KeyPackageTBS", signed), signature):
		return KeyPackage{}, errors.New("the key package's signature is invalid")
	case bytes.Equal(initKey, leaf.encryptionKey):
		return KeyPackage{}, errors.New("the init key and the encryption key must differ")
	}
	if err := checkX25519(initKey, leaf.encryptionKey); err != nil {
		return KeyPackage{}, fmt.Errorf("the init key or the encryption key is unusable: %w", err)
	}
	return KeyPackage{
		InitKey: [32]byte(initKey), SignatureKey: [32]byte(leaf.signatureKey),
		User: [16]byte(leaf.identity), Device: [16]byte(leaf.identity[16:]),
		NotBefore: leaf.notBefore, NotAfter: leaf.notAfter,
	}, nil
}

// SignContent returns the bytes that SignWithLabel signs (RFC 9420, section 5.1.2).
func SignContent(label string, content []byte) []byte {
	return AppendVector(AppendVector(nil, []byte("MLS 1.0 "+label)), content)
}

// leafNode is the LeafNode of a key package.
type leafNode struct {
	encryptionKey, signatureKey, identity []byte
	notBefore, notAfter                   uint64
	signed, signature                     []byte
}

// lastDefaultExtension ends the extension types that capabilities need not list.
const lastDefaultExtension = 5

func readLeaf(r *reader) (leafNode, error) {
	start := r.b
	l := leafNode{encryptionKey: r.vector(), signatureKey: r.vector()}
	if credential := r.u16(); !r.bad && credential != credentialBasic {
		return l, fmt.Errorf("credential type %d is not supported; use a basic credential", credential)
	}
	l.identity = r.vector()
	versions, suites, extensions := r.u16s(), r.u16s(), r.u16s()
	r.u16s() // proposals
	credentials := r.u16s()
	if source := r.u8(); !r.bad && source != sourceKeyPackage {
		return l, fmt.Errorf("the leaf node has source %d instead of key_package", source)
	}
	l.notBefore, l.notAfter = r.u64(), r.u64()
	used := r.extensionTypes()
	l.signed = start[:len(start)-len(r.b)]
	l.signature = r.vector()
	if r.bad {
		return l, errPackageFraming
	}
	if !slices.Contains(versions, versionMLS10) || !slices.Contains(suites, cipherSuite) || !slices.Contains(credentials, credentialBasic) {
		return l, errors.New("the capabilities must include MLS 1.0, cipher suite 1 and basic credentials")
	}
	for _, t := range used {
		if t > lastDefaultExtension && !slices.Contains(extensions, t) {
			return l, fmt.Errorf("the leaf node has extension %d, which its capabilities do not list", t)
		}
	}
	return l, nil
}

// u16s reads a vector of 16-bit values.
func (r *reader) u16s() (values []uint16) {
	list := reader{b: r.vector()}
	for len(list.b) > 0 {
		values = append(values, list.u16())
	}
	r.bad = r.bad || list.bad
	return values
}

// extensionTypes reads a vector of extensions, in which no type may occur twice.
func (r *reader) extensionTypes() (types []uint16) {
	list := reader{b: r.vector()}
	for len(list.b) > 0 {
		t := list.u16()
		list.bad = list.bad || slices.Contains(types, t)
		list.vector()
		types = append(types, t)
	}
	r.bad = r.bad || list.bad
	return types
}

// checkX25519 rejects keys of the wrong size or of low order. HPKE cannot encrypt to them,
// so a commit that adds such a package would fail for every member.
func checkX25519(keys ...[]byte) error {
	probe, err := x25519Probe()
	if err != nil {
		return err
	}
	for _, key := range keys {
		public, err := ecdh.X25519().NewPublicKey(key)
		if err != nil {
			return err
		}
		if _, err := probe.ECDH(public); err != nil {
			return err
		}
	}
	return nil
}

// x25519Probe is no secret: every private key detects the same points of low order.
var x25519Probe = sync.OnceValues(func() (*ecdh.PrivateKey, error) {
	return ecdh.X25519().NewPrivateKey(bytes.Repeat([]byte{1}, 32))
})
