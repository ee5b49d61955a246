package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"slices"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

const webhookBodyMax = 16 << 20

var secretLine = regexp.MustCompile(`(?m)^[\s\x{feff}]*(whsec_\S+)`)

// VerifyWebhook verifies a request to a webhook or to the moderation hook, and returns its events. The hook's request has one.
// Each secret is on a line of its own, as in the server's secret file. The body must be exactly as it arrived.
func VerifyWebhook(secrets string, body []byte, header http.Header) ([]CloudEvent, error) {
	invalid := badRequest("a webhook secret must be whsec_ followed by base64")
	failure := invalid
	for _, line := range secretLine.FindAllStringSubmatch(secrets, -1) {
		webhook, err := standardwebhooks.NewWebhook(line[1])
		if err != nil {
			return nil, invalid
		}
		err = webhook.Verify(body, header)
		if err == nil {
			return decodeEvents(body)
		}
		failure = wrap("bad_signature", err)
	}
	return nil, failure
}

func decodeEvents(body []byte) ([]CloudEvent, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		body = slices.Concat([]byte("["), body, []byte("]"))
	}
	var events []CloudEvent
	if err := unmarshal(body, &events); err != nil {
		return nil, wrap("bad_request", err)
	}
	return events, nil
}

// UnmarshalJSON implements json.Unmarshaler. The data of an unknown type of event can have any form.
func (e *CloudEvent) UnmarshalJSON(text []byte) error {
	type Envelope CloudEvent // without this method
	var event struct {
		Envelope
		Data json.RawMessage `json:"data"`
	}
	if err := unmarshal(text, &event); err != nil {
		return err
	}
	*e = CloudEvent(event.Envelope)
	e.RawData = event.Data
	if err := unmarshal(e.RawData, &e.Data); err != nil && slices.Contains(eventTypes, e.Type) {
		return err
	}
	return nil
}

// WebhookHandler calls handle for each event of a request that passes [VerifyWebhook]. It logs an error with slog, and
// answers so that the server sends the request's events again.
func WebhookHandler(secrets string, handle func(CloudEvent) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, webhookBodyMax))
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		events, err := VerifyWebhook(secrets, body, r.Header) // an incomplete body fails here
		if e, ok := errors.AsType[*Error](err); ok && e.Code == "bad_signature" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		for i := 0; err == nil && i < len(events); i++ {
			err = handle(events[i])
		}
		if err != nil {
			slog.ErrorContext(r.Context(), "cannot handle a Parley webhook", "err", err)
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}
