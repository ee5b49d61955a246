// Package cgroup finds the memory limit that a container runtime or systemd has set for
// this process, under cgroup v1 or v2.
package cgroup

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// unlimited is below the value that cgroup v1 reports for "no limit", which is the
// largest int64 rounded down to a page.
const unlimited = 1 << 62

// MemoryLimit returns the lowest memory limit of this process's cgroup and its visible
// ancestors, in bytes. It returns 0 if there is no limit or none can be read, as on
// systems other than Linux. Pass os.DirFS("/") as root.
func MemoryLimit(root fs.FS) int64 {
	limit := int64(unlimited)
	for line := range strings.Lines(read(root, "/proc/self/mountinfo")) {
		// ID PARENT DEVICE ROOT MOUNTPOINT OPTIONS... - TYPE SOURCE SUPEROPTIONS
		before, after, _ := strings.Cut(line, " - ")
		mount, kind := strings.Fields(before), strings.Fields(after)
		switch {
		case len(mount) < 5 || len(kind) < 3:
		case kind[0] == "cgroup2":
			limit = min(limit, lowest(root, mount[3], mount[4], "", limitV2))
		case kind[0] == "cgroup" && hasItem(kind[2], "memory"):
			limit = min(limit, lowest(root, mount[3], mount[4], "memory", limitV1))
		}
	}
	if limit == unlimited {
		return 0
	}
	return limit
}

// limitV2 includes memory.high, above which the kernel stalls the process.
func limitV2(root fs.FS, dir string) int64 {
	return min(parse(read(root, path.Join(dir, "memory.max"))), parse(read(root, path.Join(dir, "memory.high"))))
}

// limitV1 includes the limits of ancestors that are not mounted, such as that of an Amazon ECS task.
func limitV1(root fs.FS, dir string) int64 {
	_, inherited, _ := strings.Cut(read(root, path.Join(dir, "memory.stat")), "hierarchical_memory_limit ")
	inherited, _, _ = strings.Cut(inherited, "\n")
	return min(parse(read(root, path.Join(dir, "memory.limit_in_bytes"))), parse(inherited))
}

func parse(text string) int64 {
	if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil && n > 0 { // v2 says "max" for no limit
		return n
	}
	return unlimited
}

// lowest calls limitOf for this process's cgroup and for each ancestor up to top, the cgroup
// that is mounted at mountPoint.
func lowest(root fs.FS, top, mountPoint, controller string, limitOf func(fs.FS, string) int64) int64 {
	limit := int64(unlimited)
	top = strings.ReplaceAll(top, `\134`, `\`) // mountinfo escapes the backslash in systemd's unit names
	relative, ok := strings.CutPrefix(groupOf(root, controller)+"/", strings.TrimSuffix(top, "/")+"/")
	if !ok || strings.HasPrefix(relative, "../") {
		return limit // the mount shows another part of the hierarchy
	}
	for dir := path.Clean("/" + relative); ; dir = path.Dir(dir) {
		limit = min(limit, limitOf(root, path.Join(mountPoint, dir)))
		if dir == "/" {
			return limit
		}
	}
}

// groupOf returns this process's cgroup for a v1 controller, or for v2 if controller is empty.
func groupOf(root fs.FS, controller string) string {
	for line := range strings.Lines(read(root, "/proc/self/cgroup")) {
		// ID:CONTROLLERS:PATH
		if fields := strings.SplitN(strings.TrimSpace(line), ":", 3); len(fields) == 3 && hasItem(fields[1], controller) {
			return fields[2]
		}
	}
	return "/"
}

func hasItem(list, item string) bool { return slices.Contains(strings.Split(list, ","), item) }

// read returns the text of a file, or "" if it cannot be read.
func read(root fs.FS, name string) string {
	text, err := fs.ReadFile(root, strings.TrimPrefix(name, "/"))
	if err != nil {
		return ""
	}
	return string(text)
}
