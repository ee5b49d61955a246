package migrate_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/server"
)

// BenchmarkMigrate runs the command against a new server, or with PARLEY_SHARDS against one node with that many shards.
// Use -benchtime 1x.
func BenchmarkMigrate(b *testing.B) {
	for _, messages := range []int{10_000, 100_000, 1_000_000} {
		b.Run(fmt.Sprint("messages=", messages), func(b *testing.B) {
			dir := writeLargeExport(b, messages/100)
			for b.Loop() {
				b.StopTimer()
				shards, _ := server.Layout()
				to := start(b, shards, "--head-size", "64MiB")
				command := to.command(to.URL(), dir).Command(b.Context())
				b.StartTimer()
				out, err := server.Output(command)
				b.StopTimer()
				if err != nil || !regexp.MustCompile(fmt.Sprintf(`messages +%d +%[1]d +0\n`, messages)).MatchString(out) {
					b.Fatal(err, out)
				}
				to.Kill()
				state := command.ProcessState
				peak := float64(state.SysUsage().(*syscall.Rusage).Maxrss) / 1024
				b.ReportMetric(peak, "command-MiB")
				b.ReportMetric((state.UserTime() + state.SystemTime()).Seconds(), "command-CPU-s")
				b.ReportMetric(to.CPU().Seconds(), "server-CPU-s")
				if peak > 256 {
					b.Errorf("the command used %.0f MiB, the limit is 256", peak)
				}
				b.StartTimer()
			}
		})
	}
}

// writeLargeExport writes as many users as groups. Each group has 5 members and 100 messages, of which 20 are replies in
// 4 threads. One group in ten has a member with unread messages, another a former member, and a third a reaction.
func writeLargeExport(b *testing.B, groups int) string {
	dir, random := b.TempDir(), rand.New(rand.NewPCG(1, 1))
	write := func(name, content string) { check(b, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600)) }
	var users, conversations strings.Builder
	for i := range groups {
		users.WriteString(jsonLines(export.User{ID: fmt.Sprint("user", i), Name: fmt.Sprint("User ", i)}))
		c := export.Conversation{ID: fmt.Sprint("group", i), Title: fmt.Sprint("Group ", i), Messages: fmt.Sprint(i, ".jsonl")}
		for j := range 5 {
			c.Members = append(c.Members, export.Member{User: fmt.Sprint("user", (i+7*j)%groups)})
		}
		messages, at := make([]export.Message, 100), time.Unix(1_700_000_000, 0).UTC()
		for j := range messages {
			at = at.Add(time.Duration(1+random.IntN(3600)) * time.Second)
			messages[j] = export.Message{
				ID: fmt.Sprint("m", j), From: c.Members[random.IntN(5)].User, At: at,
				Text: fmt.Sprintf("Order %x has left the warehouse and should arrive in %d days", random.Uint64(), j),
			}
			if j%5 == 3 {
				messages[j].Thread, messages[j].ThreadOnly = messages[j-j%25].ID, true
			}
		}
		switch i % 10 {
		case 0:
			c.Members[0].ReadAt = messages[90].At
		case 1:
			c.Members = c.Members[1:]
		case 2:
			messages[50].Reactions = []export.Reaction{{User: c.Members[0].User, Emoji: "👍"}}
		}
		conversations.WriteString(jsonLines(c))
		write(c.Messages, jsonLines(messages...))
	}
	write("users.jsonl", users.String())
	write("conversations.jsonl", conversations.String())
	return dir
}
