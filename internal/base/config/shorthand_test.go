package config

import "testing"

func TestShorthands(t *testing.T) {
	for _, c := range []struct{ flag, value, want string }{ // an empty want is an error
		{"seal-after", "30d", "720h0m0s"},
		{"seal-after", "1.5d", "36h0m0s"},
		{"seal-after", "1y2w3d4h5m", "9172h5m0s"},
		{"seal-after", "-1d", "-24h0m0s"},
		{"seal-after", "90s", "1m30s"},
		{"seal-after", "1.2.5d", ""},
		{"seal-after", "1e3d", ""},
		{"seal-after", "300y", ""},
		{"seal-after", "d", ""},
		{"seal-after", "30", ""},
		{"listen", "8080", "127.0.0.1:8080"},
		{"listen", ":8080", ":8080"},
		{"listen", "fd:3", "fd:3"},
		{"listen", "65536", "65536"},
		{"data", "8080", "8080"},
	} {
		t.Run(c.flag+"="+c.value, func(t *testing.T) {
			commandLine, environment := testFlags(), testFlags()
			commandLine.VisitAll(AcceptShorthands)
			err := commandLine.Parse([]string{"--" + c.flag + "=" + c.value})
			if got := commandLine.Lookup(c.flag).Value.String(); (err != nil) != (c.want == "") || (err == nil && got != c.want) {
				t.Errorf("flag: got %q, %v; want %q", got, err, c.want)
			}
			t.Setenv(Variable(c.flag), c.value)
			_, err = Load(environment, testFlags())
			if got := environment.Lookup(c.flag).Value.String(); (err != nil) != (c.want == "") || (err == nil && got != c.want) {
				t.Errorf("variable: got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}
