package cgroup

import (
	"testing"
	"testing/fstest"
)

func TestMemoryLimit(t *testing.T) {
	const (
		v2     = "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
		cpu    = "37 36 0:33 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n"
		v1     = cpu + "40 36 0:36 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
		docker = cpu + "40 36 0:36 /docker/a /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory\n"
		hybrid = v1 + "46 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
		none   = "9223372036854771712"
	)
	type files = map[string]string
	for _, c := range []struct {
		name, mounts, groups string
		files                files // under /sys/fs/cgroup
		want                 int64
	}{
		{"no cgroups", "", "", nil, 0},
		{"v2 container", v2, "0::/", files{"memory.max": "536870912"}, 512 << 20},
		{"v2 without a limit", v2, "0::/a", files{"a/memory.max": "max"}, 0},
		{"v2 with a lower limit on the parent", v2, "0::/a/b/c", files{
			"a/b/c/memory.max": "max",
			"a/b/memory.max":   "900",
			"a/memory.max":     "700",
			"z/memory.max":     "1",
		}, 700},
		{"v2 with a lower memory.high", v2, "0::/a", files{"a/memory.max": "900", "a/memory.high": "700"}, 700},
		{"v1 with a limit on a hidden parent", docker, "4:memory:/docker/a", files{
			"memory/memory.limit_in_bytes": none,
			"memory/memory.stat":           "cache 1\nhierarchical_memory_limit 700\nhierarchical_memsw_limit 5",
		}, 700},
		{"v2 outside the namespace", v2, "0::/../b", files{"memory.max": "700"}, 0},
		{"v1 container", docker, "5:cpu:/\n4:memory:/docker/a", files{"memory/memory.limit_in_bytes": "536870912"}, 512 << 20},
		{"v1 mount of another container", docker, "4:memory:/docker/ab", files{"memory/memory.limit_in_bytes": "700"}, 0},
		{"v1 without a limit", v1, "4:memory:/", files{"memory/memory.limit_in_bytes": none}, 0},
		{"v1 beside an empty v2", hybrid, "4:memory:/a:b\n0::/", files{
			"memory/memory.limit_in_bytes":     none,
			"memory/a:b/memory.limit_in_bytes": "700",
		}, 700},
	} {
		root := fstest.MapFS{"proc/self/mountinfo": {Data: []byte(c.mounts)}, "proc/self/cgroup": {Data: []byte(c.groups + "\n")}}
		for name, text := range c.files {
			root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		if got := MemoryLimit(root); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
