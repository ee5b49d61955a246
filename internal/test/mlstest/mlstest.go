// Package mlstest builds MLS messages for tests of the server: signed key packages that
// the key directory accepts, and private messages with valid framing. Nobody holds the
// secrets to use or decrypt them.
package mlstest

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/mls/mlswire"
)

// Device makes the key packages of one device. It is safe for concurrent use.
type Device struct {
	identity []byte
	key      ed25519.PrivateKey
	packages atomic.Uint64
}

// NewDevice returns a device of the user with the given subject. Its keys are derived from
// the arguments, so another generation gives the same device a new signature key.
func NewDevice(subject string, id [16]byte, generation int) *Device {
	user := mlswire.UserHash(subject)
	identity := append(user[:], id[:]...)
	seed := sha256.Sum256(binary.BigEndian.AppendUint64(identity[:32:32], uint64(generation)))
	return &Device{identity: identity, key: ed25519.NewKeyFromSeed(seed[:])}
}

// SignatureKey returns the device's public signature key.
func (d *Device) SignatureKey() []byte { return d.key.Public().(ed25519.PublicKey) }

// Package holds the fields of a key package, so that a test can change them before Sign.
type Package struct {
	Suite                  uint16
	InitKey, EncryptionKey []byte
	Identity               []byte
	Capabilities           []byte // the five encoded vectors
	NotBefore, NotAfter    time.Time
	LeafExtensions         []byte // the encoded extensions, without the vector's length
	Extensions             []byte
}

// Template returns the fields of a new valid package that lives from an hour before now
// until 30 days after it.
func (d *Device) Template(now time.Time) Package {
	initKey := sha256.Sum256(binary.BigEndian.AppendUint64(d.key.Seed(), d.packages.Add(1)))
	encryptionKey := sha256.Sum256(initKey[:])
	return Package{
		Suite: 1, InitKey: initKey[:], EncryptionKey: encryptionKey[:], Identity: d.identity,
		Capabilities: []byte{2, 0, 1, 2, 0, 1, 0, 0, 2, 0, 1},
		NotBefore:    now.Add(-time.Hour), NotAfter: now.Add(30 * 24 * time.Hour),
	}
}

// Sign encodes p as an MLSMessage with the device's signatures.
func (d *Device) Sign(p Package) []byte {
	leaf := mlswire.AppendVector(mlswire.AppendVector(nil, p.EncryptionKey), d.SignatureKey())
	leaf = mlswire.AppendVector(append(leaf, 0, 1), p.Identity) // a basic credential
	leaf = append(append(leaf, p.Capabilities...), 1)           // from a key package
	leaf = binary.BigEndian.AppendUint64(leaf, uint64(p.NotBefore.Unix()))
	leaf = binary.BigEndian.AppendUint64(leaf, uint64(p.NotAfter.Unix()))
	leaf = d.signed("LeafNodeTBS", mlswire.AppendVector(leaf, p.LeafExtensions))

	b := mlswire.AppendVector(binary.BigEndian.AppendUint16([]byte{0, 1}, p.Suite), p.InitKey)
	b = d.signed("KeyPackageTBS", mlswire.AppendVector(append(b, leaf...), p.Extensions))
	return append([]byte{0, 1, 0, 5}, b...)
}

func (d *Device) signed(label string, content []byte) []byte {
	return mlswire.AppendVector(content, ed25519.Sign(d.key, mlswire.SignContent(label, content)))
}

// KeyPackage returns a new valid key package with the lifetime of Template.
func (d *Device) KeyPackage(now time.Time) []byte { return d.Sign(d.Template(now)) }

// KeyPackages returns n distinct valid key packages.
func (d *Device) KeyPackages(now time.Time, n int) [][]byte {
	packages := make([][]byte, n)
	for i := range packages {
		packages[i] = d.KeyPackage(now)
	}
	return packages
}

// PrivateMessage frames ciphertext, which must not be empty, as an MLSMessage with
// application data for a group and epoch.
func PrivateMessage(group []byte, epoch uint64, ciphertext []byte) []byte {
	b := binary.BigEndian.AppendUint64(mlswire.AppendVector([]byte{0, 1, 0, 2}, group), epoch)
	b = append(b, 1, 0) // application data, without authenticated data
	return mlswire.AppendVector(mlswire.AppendVector(b, make([]byte, 28)), ciphertext)
}
