package node

import "golang.org/x/sys/unix"

// dropNewConnections attaches a filter to a listening socket that drops SYN packets.
// Recent kernels return EPERM unless the process has CAP_NET_ADMIN.
func dropNewConnections(fd int) error {
	const flags, syn = 13, 0x02 // offset and bit in the TCP header
	drop := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: flags},
		{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: syn, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 0},
		{Code: unix.BPF_RET | unix.BPF_K, K: 1<<32 - 1},
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(drop)), Filter: &drop[0]})
}
