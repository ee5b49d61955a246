// Package s3test runs real S3 servers for tests.
//
//	server, err := s3test.Start(t.TempDir(), s3test.Versity)
//	defer server.Close()
//	store, err := object.Open(server.URL("prefix")) // with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
//
// A server listens on the loopback device alone, on a port that is free, keeps its objects in
// the folder that it is given, and ends with the test. Its program is made by scripts/tools.sh.
// Without it Start fails and says so; a test must fail with it, not skip.
package s3test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/testenv"
)

// What a server is started with.
const (
	AccessKey = "parley-test"
	SecretKey = "parley-test-secret"
	Bucket    = "parley"
)

// Kind is a program that speaks S3.
type Kind string

// The programs, as scripts/tools.sh names them.
const (
	Versity Kind = "versitygw"
	MinIO   Kind = "minio"
)

// startMax is how long a server may take to be ready.
var startMax = testenv.Timeout(30 * time.Second)

// Server is one server, with an empty bucket. Its methods are for one goroutine at a time.
type Server struct {
	kind    Kind
	program string
	dir     string
	address string
	process *exec.Cmd       // nil: killed
	ended   <-chan struct{} // closed when the process is gone

	versioned bool
}

// Start starts a server over a folder and returns when it serves.
func Start(dir string, kind Kind) (*Server, error) { return start(dir, kind, false) }

// StartVersioned is like Start, with versioning enabled on the bucket.
func StartVersioned(dir string, kind Kind) (*Server, error) { return start(dir, kind, true) }

func start(dir string, kind Kind, versioned bool) (*Server, error) {
	program, err := find(string(kind))
	if err != nil {
		return nil, err
	}
	s := &Server{kind: kind, program: program, dir: dir, versioned: versioned}
	for range 10 { // others take ports, too
		var port int
		if port, err = child.FreePort(); err != nil {
			return nil, err
		}
		s.address = net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		if err = s.Restart(); err == nil {
			return s, nil
		}
	}
	return nil, err
}

// find looks for a program among the system's, and in bin of this repository.
func find(name string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			path := filepath.Join(dir, "bin", name)
			_, err := os.Stat(path)
			if errors.Is(err, fs.ErrNotExist) {
				return "", fmt.Errorf("%s is missing, run: scripts/tools.sh %s", name, name)
			}
			return path, err
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod above the test")
		}
	}
	return "", err
}

// URL is that of the server's bucket, for object.Open.
func (s *Server) URL(prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=http://%s&style=path", Bucket, prefix, s.address)
}

// Domain is the name below which the server knows its buckets by theirs. No resolver knows it:
// whoever uses it dials Address.
const Domain = "s3.test"

// Address is the server's, as host:port.
func (s *Server) Address() string { return s.address }

// Kill ends the server by SIGKILL.
func (s *Server) Kill() error {
	if s.process == nil {
		return nil
	}
	err := s.process.Process.Kill()
	<-s.ended
	s.process = nil
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}

// Close ends the server, and leaves its folder.
func (s *Server) Close() error { return s.Kill() }

// Restart starts a server that was killed, at its place and with what it had.
func (s *Server) Restart() error {
	args := []string{"--port", s.address, "--virtual-domain", Domain, "--quiet", "posix", s.dir}
	if s.versioned {
		if err := os.MkdirAll(s.dir+".versions", 0o700); err != nil {
			return err
		}
		args = append(args[:len(args)-1], "--versioning-dir", s.dir+".versions", s.dir)
	}
	if s.kind == MinIO {
		args = []string{"server", "--quiet", "--address", s.address, s.dir}
	}
	log, err := os.Create(s.dir + ".log")
	if err = errors.Join(err, os.MkdirAll(s.dir, 0o700)); err != nil {
		return err
	}
	defer log.Close()
	p := exec.Command(s.program, args...)
	p.Env = append(os.Environ(), "ROOT_ACCESS_KEY="+AccessKey, "ROOT_SECRET_KEY="+SecretKey,
		"MINIO_ROOT_USER="+AccessKey, "MINIO_ROOT_PASSWORD="+SecretKey, "MINIO_BROWSER=off", "MINIO_DOMAIN="+Domain)
	p.Stdout, p.Stderr = log, log
	ended, err := child.Start(p)
	if err != nil {
		return err
	}
	s.process, s.ended = p, ended
	if err := s.waitReady(); err != nil {
		said, _ := os.ReadFile(log.Name())
		return errors.Join(fmt.Errorf("%s on %s does not serve: %w\n%s", s.kind, s.address, err, said), s.Kill())
	}
	return nil
}

// waitReady returns when the server has its bucket.
func (s *Server) waitReady() error {
	ctx, cancel := context.WithTimeout(context.Background(), startMax)
	defer cancel()
	transport, err := minio.DefaultTransport(false)
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	client, err := minio.New(s.address, &minio.Options{
		Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Region: "us-east-1", Transport: transport, MaxRetries: 1,
	})
	if err != nil {
		return err
	}
	for {
		is, err := client.BucketExists(ctx, Bucket)
		if err == nil && !is {
			err = client.MakeBucket(ctx, Bucket, minio.MakeBucketOptions{})
		}
		if err == nil && s.versioned {
			err = client.EnableVersioning(ctx, Bucket)
		}
		if err == nil {
			return nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-s.ended:
			return errors.New("it has ended")
		case <-ctx.Done():
			return err
		}
	}
}
