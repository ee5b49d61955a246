// Takes the steps of values.mjs, with the wrong values that Go's types allow.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
)

var input struct {
	URL, Mock, Down, Key, Keys, Chat string
	Calls                            []struct {
		Method            string
		Arguments, SameAs []json.RawMessage
	}
}

var ctx = context.Background()

func check(err error) { admin.Must(0, err) }

func via(behaviour string) *admin.Client { return admin.New(input.Mock+"/"+behaviour, input.Key) }

func outcome(_ any, err error) string {
	if err != nil {
		return err.Error()
	}
	return "success"
}

// fill replaces the placeholders in cards and metadata.
func fill(v reflect.Value) {
	switch object, _ := v.Interface().(admin.Object); {
	case object["value"] == "$stream":
		object["value"] = strings.NewReader("x")
	case object["value"] != nil:
		object["value"] = []float64{math.NaN()}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			fill(v.Index(i))
		}
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fill(value)
			}
		}
	}
}

func run(client *admin.Client, name string, arguments []json.RawMessage) string {
	var method reflect.Value
	for m, value := range reflect.ValueOf(client).Methods() {
		if strings.EqualFold(m.Name, strings.ReplaceAll(name, "-", "")) {
			method = value
		}
	}
	values := []reflect.Value{reflect.ValueOf(ctx)}
	for _, argument := range arguments {
		value := reflect.New(method.Type().In(len(values)))
		check(json.Unmarshal(argument, value.Interface()))
		fill(value.Elem())
		values = append(values, value.Elem())
	}
	results := method.Call(values)
	last := results[len(results)-1]
	if last.Kind() == reflect.Func {
		for _, last = range last.Seq2() {
			break
		}
	}
	err, _ := last.Interface().(error)
	return outcome(nil, err)
}

func main() {
	check(json.Unmarshal(admin.Must(os.ReadFile("input.json")), &input))
	parley, keys := admin.New(input.URL, input.Key), []byte(input.Keys)
	file := admin.Attachment{Name: "invoice.txt", Type: "text/plain", Reader: admin.Must(os.Open("invoice.txt"))}
	message := admin.PostMessageRequest{From: "ann", Notice: true, Text: "Paid"}
	sent := admin.Must(parley.SendFile(ctx, input.Chat, file, message))
	check(parley.EditAnyMessage(ctx, input.Chat, sent.Seq, admin.EditAnyMessageRequest{Text: new("Delivered")}))
	message.Card = admin.Object{"type": "location", "latitude": 1, "longitude": 2, "adress": "x"}
	admin.Must(parley.PostMessage(ctx, input.Chat, message))
	admin.Must(parley.ListAllConversations(ctx, admin.ListAllConversationsQuery{Member: []string{}}))
	token := admin.Must(admin.SignToken(keys, "42", admin.TokenOptions{Claims: admin.Object{"tenant": nil}}))
	out := admin.Object{"files": 1, "tokens": admin.Object{"42": token}}
	out["refused"] = [][]string{
		{"content", outcome(parley.SendFile(ctx, input.Chat, file, message))}, // it was already read
		{"user", outcome(admin.SignToken(keys, "", admin.TokenOptions{}))},
		{"TTL", outcome(admin.SignToken(keys, "ann", admin.TokenOptions{TTL: 3600}))},
		{"claims", outcome(admin.SignToken(keys, "ann", admin.TokenOptions{Claims: admin.Object{"role": errors.New("x")}}))},
	}

	var table [][]string
	for _, call := range input.Calls {
		if call.SameAs == nil {
			table = append(table, []string{run(via("pass"), call.Method, call.Arguments)})
		} else {
			table = append(table, []string{run(via("echo"), call.Method, call.Arguments), run(via("echo"), call.Method, call.SameAs)})
		}
	}
	out["table"] = table

	slow, down := via("slow"), admin.New(input.Down, input.Key)
	slow.Timeout, slow.Deadline, down.Attempts = 50*time.Millisecond, 50*time.Millisecond, 1
	out["slow"], out["down"] = outcome(slow.ListEvents(ctx, admin.ListEventsQuery{Wait: 15})), outcome(down.GetStats(ctx))
	for _, fault := range []string{"hang", "trickle"} {
		client := via(fault)
		client.Timeout, client.Deadline = time.Hour, 200*time.Millisecond
		out[fault] = outcome(client.GetStats(ctx))
	}
	check(json.NewEncoder(os.Stdout).Encode(out))
}
