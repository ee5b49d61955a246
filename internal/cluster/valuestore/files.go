package valuestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/tiering/object"
)

// Prefixes of the keys of replicated values; see docs/internals/format/values.md.
const (
	SecretPrefix        = "secret/" // followed by the name of the file
	ErasurePrefix       = parley.ErasuresFolder + "/"
	PartitionSetsPrefix = "partitions/"
)

// importedFile marks a data directory whose files were imported and may be deleted.
const importedFile = "IMPORTED"

// Import copies the attachments of a stopped standalone server to the object store, and
// returns the argument of replica.Found that imports the files beside its store. Nothing is
// deleted before Adopt, so an interrupted conversion can be repeated or abandoned.
func Import(
	ctx context.Context, data string, store object.Store, progress func(files, filesTotal int, bytes, bytesTotal int64),
) (func(set func(string, []byte) error) error, error) {
	attachments, err := media.NewConversion(vfs.Default, filepath.Join(data, datadir.Media), store)
	if err != nil {
		return nil, err
	}
	if err := attachments.Copy(ctx, progress); err != nil {
		return nil, err
	}
	return func(set func(string, []byte) error) error {
		err := errors.Join(attachments.Import(set), auth.ImportAPIKeys(data, set), rest.ImportIdempotencyKeys(data, set),
			importErasures(data, set), importRevocations(data, set), ImportSecrets(data, set))
		if err != nil {
			return err
		}
		return datadir.WritePrivate(data, importedFile, nil)
	}, nil
}

func importErasures(data string, set values.Setter) error {
	files, err := os.ReadDir(filepath.Join(data, parley.ErasuresFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, f := range files {
		if _, err := parley.ParseErasure(f.Name()); err != nil {
			continue
		}
		if err := set(ErasurePrefix+f.Name(), []byte{}); err != nil {
			return err
		}
	}
	return nil
}

func importRevocations(data string, set values.Setter) error {
	text, err := os.ReadFile(filepath.Join(data, revocation.File))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range revocation.Intact(text) {
		if err := set(revocation.Prefix+entry, []byte{}); err != nil {
			return err
		}
	}
	return nil
}

func exportRevocations(r values.Reader, dir string) error {
	var text []byte
	err := values.Each(r, revocation.Prefix, func(v values.Value) error {
		text = append(append(text, '\n'), strings.TrimPrefix(v.Key, revocation.Prefix)...)
		return nil
	})
	if err != nil || text == nil {
		return err
	}
	return datadir.WritePrivate(dir, revocation.File, text)
}

// ImportSecrets generates the keys that the directory lacks, so that all
// members have the same one if development mode or Web Push is turned on later.
func ImportSecrets(data string, set values.Setter) (err error) {
	generated := filepath.Join(data, "secrets.tmp")
	defer func() { err = errors.Join(err, os.RemoveAll(generated)) }()
	_, _, devErr := auth.LoadOrCreateDevelopmentKey(generated)
	_, vapidErr := push.EnsureVAPIDKey(generated)
	if err := errors.Join(devErr, vapidErr); err != nil {
		return err
	}
	for _, name := range []string{auth.DevelopmentKeyFile, push.VAPIDKeyFile} {
		key, err := os.ReadFile(filepath.Join(data, name))
		if errors.Is(err, fs.ErrNotExist) {
			key, err = os.ReadFile(filepath.Join(generated, name))
		}
		if err != nil {
			return err
		}
		if err := set(SecretPrefix+name, key); err != nil {
			return err
		}
	}
	return nil
}

// Adopt makes a member's data directory agree with its replicated store. It writes the
// cluster's secrets to their files, and deletes what Import has imported, where erasing a
// user would not reach it. Call it whenever the store is opened, before any key is loaded.
func Adopt(e *engine.Engine, data string, dev bool, logger *slog.Logger) error {
	if err := WriteSecrets(engine.ValuesOf(e).Get, data, dev); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(data, importedFile)); err == nil {
		return removeImported(data)
	}
	if keys, _ := auth.ListAPIKeys(data); len(keys) > 0 {
		logger.Warn("a cluster does not read this API key file; create keys with `parley key create` while the node runs",
			"file", filepath.Join(data, auth.APIKeyFile))
	}
	return nil
}

// WriteSecrets writes the secrets that a node uses to their files. get reads a replicated value.
func WriteSecrets(get func(key string) ([]byte, error), data string, dev bool) error {
	secrets := []string{push.VAPIDKeyFile}
	if dev {
		secrets = append(secrets, auth.DevelopmentKeyFile)
	}
	for _, name := range secrets {
		key, err := get(SecretPrefix + name)
		if err == nil && key == nil {
			err = errors.New("the store does not have it")
		}
		if old, _ := os.ReadFile(filepath.Join(data, name)); err == nil && !bytes.Equal(old, key) {
			err = datadir.WritePrivate(data, name, key)
		}
		if err != nil {
			return fmt.Errorf("write the cluster's %s: %w", name, err)
		}
	}
	return nil
}

func removeImported(data string) (err error) {
	for _, name := range append(auth.APIKeyFiles(), datadir.Media, parley.ErasuresFolder, revocation.File, rest.IdempotencyFile) {
		err = errors.Join(err, os.RemoveAll(filepath.Join(data, name)))
	}
	err = errors.Join(err, durable.SyncDir(vfs.Default, data))
	if err != nil {
		return fmt.Errorf("delete the files that were imported into the cluster: %w", err)
	}
	return os.Remove(filepath.Join(data, importedFile))
}

// Export writes the erasures, revocations, API keys and revoked key IDs of a replica to a directory,
// in the layout of a standalone server.
func Export(e *engine.Engine, dir string) error {
	r, erasures := ReaderOf(e), filepath.Join(dir, parley.ErasuresFolder)
	if err := os.MkdirAll(erasures, 0o700); err != nil {
		return err
	}
	err := values.Each(r, ErasurePrefix, func(v values.Value) error {
		return os.WriteFile(filepath.Join(erasures, filepath.Base(v.Key)), nil, 0o600)
	})
	return errors.Join(err, durable.SyncDir(vfs.Default, erasures), exportRevocations(r, dir), auth.ExportAPIKeys(r, dir))
}
