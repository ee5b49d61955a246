package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"
)

const runTimeout = 30 * time.Minute

// setting matches the environment variables that would change a server's defaults, or a test's size.
var setting = regexp.MustCompile(`^(PARLEY\w*|GOGC|GOMAXPROCS|GOMEMLIMIT)=`)

// execute runs a shell command, and returns its standard output. It leaves no process or temporary file behind.
func execute(ctx context.Context, command, logFile string) (output []byte, err error) {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := errors.Join(os.Chmod(dir, 0o755), os.MkdirAll(filepath.Dir(logFile), 0o755)); err != nil { // PostgreSQL runs as another user
		return nil, err
	}
	file, err := os.Create(logFile)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	var stdout bytes.Buffer
	c := exec.CommandContext(ctx, "bash", "-c", command)
	c.Env = append(slices.DeleteFunc(os.Environ(), setting.MatchString), "TMPDIR="+dir)
	c.Stdout, c.Stderr = io.MultiWriter(&stdout, file), file
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGINT) }
	c.WaitDelay = 5 * time.Second
	err = c.Run()
	if c.Process != nil {
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL) // the group is usually empty by now
	}
	return stdout.Bytes(), errors.Join(err, ctx.Err(), file.Close())
}
