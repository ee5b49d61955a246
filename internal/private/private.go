// Package private marks the exported functions that only this module may call.
//
// A function or method whose first parameter is a Key is not part of the public API, and no release promises it. Its other
// parameters and its results may have internal or unexported types. Its first statement checks the key:
//
//	func (o *Options) SetEmbedded(key private.Key) {
//		key.Check()
//		o.embedded = true
//	}
//
//	o.SetEmbedded(private.NewKey())
//
// Another module cannot name the type, but type inference and reflection still give it the zero value, which Check refuses.
// A valid key must never reach such a module, so none is stored, returned or passed on. TestPrivateKeysAreChecked enforces both rules.
package private

// Key shows that the caller is in this module. The zero value is not valid.
type Key struct{ valid bool }

// NewKey returns a valid key.
func NewKey() Key { return Key{valid: true} }

// Check panics unless the key is from NewKey.
func (k Key) Check() {
	if !k.valid {
		panic("parley: a function that takes a private.Key is not part of the public API, and other modules cannot call it")
	}
}
