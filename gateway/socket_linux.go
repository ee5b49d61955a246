//go:build (amd64 || arm64) && !race

package gateway

import (
	"syscall"
	"unsafe"
)

// These calls never block, so the Go scheduler is not told of them. It would hand the poller's
// processor to another thread during a long one. They also skip the kernel's file layer.

func socketRead(fd int, b []byte) (int, error) { return socketCall(syscall.SYS_RECVFROM, fd, b, 0) }

func socketWrite(fd int, b []byte) (int, error) {
	return socketCall(syscall.SYS_SENDTO, fd, b, syscall.MSG_NOSIGNAL)
}

func socketCall(call uintptr, fd int, b []byte, flags uintptr) (int, error) {
	n, _, errno := syscall.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))),
		uintptr(len(b)), flags|syscall.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
