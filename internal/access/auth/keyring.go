package auth

import "slices"

// The sources of keys.
const (
	fromFile = iota
	fromJWKS
	sourceCount
)

// keyring holds the trusted keys of each source. It is immutable once published.
type keyring [sourceCount][]*Key

// verify checks a signature with each key that the header may refer to: the key
// with its kid, any key that has no ID, and, if there is no kid, the only key of
// a source. The key decides the algorithm; the header only has to agree.
func (r *keyring) verify(h header, signed string, signature []byte) error {
	err := errKey
	if h.keyID == "" {
		err = errNoKeyID
	}
	tried := false
	for _, keys := range r {
		for _, k := range keys {
			switch candidate := k.id == h.keyID || k.id == "" || (h.keyID == "" && len(keys) == 1); {
			case !candidate:
			case k.Algorithm() != h.algorithm:
				err = errAlgorithm
			case k.method.Verify(signed, signature, k.verify) == nil:
				return nil
			default:
				tried = true
			}
		}
	}
	if tried {
		return errSignature
	}
	return err
}

// has reports whether the key that the header names is loaded. The key file and
// the provider choose their IDs independently, so a file key of another algorithm
// does not count.
func (r *keyring) has(h header) bool {
	matches := func(k *Key) bool { return k.id == h.keyID && k.Algorithm() == h.algorithm }
	return h.keyID != "" && (hasKeyID(r[fromJWKS], h.keyID) || slices.ContainsFunc(r[fromFile], matches))
}

// signer returns the first key of the key file that can sign, or nil.
func (r *keyring) signer() *Key {
	for _, k := range r[fromFile] {
		if k.sign != nil {
			return k
		}
	}
	return nil
}

func hasKeyID(keys []*Key, id string) bool {
	return slices.ContainsFunc(keys, func(k *Key) bool { return k.id == id })
}

// isPublicKeyAlgorithm reports whether a JWKS URL can provide a key for alg.
func isPublicKeyAlgorithm(alg string) bool {
	return alg == "RS256" || alg == "ES256" || alg == "EdDSA"
}

// describe names keys for the log, without their key material.
func describe(keys []*Key) []string {
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = k.String()
	}
	return names
}
