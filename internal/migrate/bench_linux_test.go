package migrate_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/clients/server/admin"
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

// BenchmarkSwitch loads direct conversations of 50 messages, and then an export with a new message in 1 % of them.
// It then exports the tenant. Meanwhile, two users exchange 20 messages a second.
// PARLEY_TEST_BINARY can name any release. Use -benchtime 1x.
func BenchmarkSwitch(b *testing.B) {
	for _, conversations := range []int{1000, 2000, 20_000} {
		b.Run(fmt.Sprint("conversations=", conversations), func(b *testing.B) {
			dir := b.TempDir()
			for b.Loop() {
				shards, _ := server.Layout()
				to := start(b, shards, "--head-size", "64MiB")
				for run, name := range []string{"first", "second"} {
					writeDirectExport(b, dir, conversations, run)
					counts := fmt.Sprintf(`messages +%d +%[1]d +0\n`, conversations*50+run*conversations/100)
					measureRun(b, to, to.command(to.URL(), dir), name, counts)
				}
				if strings.Contains(admin.Must(server.Run(b.Context(), "admin", "--help")), "export-tenant") { // from release 0.7.0 on
					command := to.command(to.URL(), dir)
					command.Args = []string{"admin", "export-tenant", filepath.Join(b.TempDir(), "export"), "--url", to.URL()}
					measureRun(b, to, command, "export", fmt.Sprintf(` %d  conversations\n`, conversations+3)) // with those of the live users
				}
				to.Kill()
			}
		})
	}
}

func measureRun(b *testing.B, to *target, process *server.Process, name, counts string) {
	const metric = "parley_rest_requests_total"
	stop := to.chat(b)
	before, began := admin.Must(to.Metric(metric)), time.Now()
	command := process.Command(b.Context())
	out, err := server.Output(command)
	took, delays := time.Since(began), stop()
	if err != nil || !regexp.MustCompile(counts).MatchString(out) {
		b.Fatal(err, out)
	}
	slices.Sort(delays)
	state := command.ProcessState
	b.ReportMetric(took.Seconds(), name+"-s")
	b.ReportMetric(admin.Must(to.Metric(metric))-before, name+"-requests")
	b.ReportMetric(delays[len(delays)*99/100].Seconds()*1000, name+"-p99-ms")
	b.ReportMetric((state.UserTime() + state.SystemTime()).Seconds(), name+"-command-CPU-s")
	b.ReportMetric(float64(state.SysUsage().(*syscall.Rusage).Maxrss)/1024, name+"-command-MiB")
}

// chat sends messages from one connected user to another, until stop returns their delays. Those count from the scheduled send.
func (s *target) chat(b *testing.B) (stop func() []time.Duration) {
	connect := func(user string) *client.Client {
		token := admin.Must(s.api.CreateToken(b.Context(), admin.CreateTokenRequest{User: user})).Token
		return admin.Must(client.Open(client.Options{URL: s.SocketURL(), Token: func(context.Context) (string, error) { return token, nil }}))
	}
	from, to := rand.Text(), rand.Text()
	check(b, s.api.ImportUsers(b.Context(), admin.ImportUsersRequest{Users: []admin.NewUser{{User: from}, {User: to}}}))
	sender, receiver := connect(from), connect(to)
	id := admin.Must(sender.CreateDirect(b.Context(), to)).ID
	admin.Must(receiver.CreateDirect(b.Context(), from))
	began, stopping := time.Now(), make(chan struct{})
	var delays []time.Duration
	var running sync.WaitGroup
	running.Go(func() {
		for due := time.Duration(0); ; due += 50 * time.Millisecond {
			select {
			case <-time.After(due - time.Since(began)):
				admin.Must(sender.SendText(id, due.String()))
			case <-stopping:
				admin.Must(sender.SendText(id, "end"))
				return
			}
		}
	})
	running.Go(func() {
		for e := range receiver.Events(b.Context()) {
			received, _ := e.(client.Received)
			for _, m := range received.Messages {
				if m.Text() == "end" {
					return
				}
				delays = append(delays, time.Since(began)-admin.Must(time.ParseDuration(m.Text())))
			}
		}
	})
	return func() []time.Duration {
		close(stopping)
		running.Wait()
		check(b, errors.Join(sender.Close(), receiver.Close()))
		return delays
	}
}

// writeDirectExport gives each user four conversations. In one of ten a member has unread messages, and another has a reaction.
func writeDirectExport(b *testing.B, dir string, conversations, added int) {
	random, people := mathrand.New(mathrand.NewPCG(1, 1)), conversations/2
	write := func(name, content string) { check(b, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600)) }
	var users, list strings.Builder
	for i := range people {
		users.WriteString(jsonLines(export.User{ID: fmt.Sprint("user", i), Name: fmt.Sprint("User ", i)}))
	}
	for i := range conversations {
		c := export.Conversation{ID: fmt.Sprint("direct", i), Kind: export.Direct, Messages: fmt.Sprint(i, ".jsonl")}
		c.Members = []export.Member{{User: fmt.Sprint("user", i%people)}, {User: fmt.Sprint("user", (i+1+i/people)%people)}}
		messages, at := make([]export.Message, 50), time.Unix(1_700_000_000, 0).UTC()
		for j := range messages {
			at = at.Add(time.Duration(1+random.IntN(3600)) * time.Second)
			messages[j] = export.Message{
				ID: fmt.Sprint("m", j), From: c.Members[random.IntN(2)].User, At: at,
				Text: fmt.Sprintf("Order %x has left the warehouse and should arrive in %d days", random.Uint64(), j),
			}
		}
		switch i % 10 {
		case 1:
			c.Members[0].ReadAt = messages[45].At
		case 2:
			messages[25].Reactions = []export.Reaction{{User: c.Members[0].User, Emoji: "👍"}}
		}
		if added > 0 && i%100 == 0 {
			messages = append(messages, export.Message{ID: "new", From: c.Members[0].User, At: at.Add(24 * time.Hour), Text: "It is here"})
		}
		list.WriteString(jsonLines(c))
		write(c.Messages, jsonLines(messages...))
	}
	write("users.jsonl", users.String())
	write("conversations.jsonl", list.String())
}

// writeLargeExport writes as many users as groups. Each group has 5 members and 100 messages, of which 20 are replies in
// 4 threads. One group in ten has a member with unread messages, another a former member, and a third a reaction.
func writeLargeExport(b *testing.B, groups int) string {
	dir, random := b.TempDir(), mathrand.New(mathrand.NewPCG(1, 1))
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
