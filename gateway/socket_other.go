//go:build !linux || !(amd64 || arm64) || race

package gateway

import "syscall"

// The race detector learns from these calls that a write precedes its read.

func socketRead(fd int, b []byte) (int, error) { return syscall.Read(fd, b) }

func socketWrite(fd int, b []byte) (int, error) { return syscall.Write(fd, b) }
