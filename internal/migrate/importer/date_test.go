package importer

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestDateSpellings(t *testing.T) {
	berlin, err := ParseZone("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	const noon = "2024-05-01T12:00:00Z"
	for _, c := range []struct {
		dates Dates
		want  string // the instant, or a part of the error
		texts []string
	}{
		{Dates{}, noon, []string{
			noon, "2024-05-01t12:00:00z", "2024-05-01 12:00:00+00:00", " 2024-05-01 12:00Z ", "2024-05-01T14:00:00+0200", "2024-05-01 07:00:00-05",
			"2024-05-01 12:00:00 UTC", "2024-05-01 14:00:00 +0200 CEST", "2024/05/01 17:30 GMT+5:30",
			"20240501T120000Z", "2024-05-01T14:00+02:00[Europe/Berlin]",
			"Wed, 01 May 2024 12:00:00 GMT", "Wed May 01 12:00:00 +0000 2024", "Wed May 01 2024 14:00:00 GMT+0200 (Central European Summer Time)",
			"May 1st, 2024 at 12:00\u202fPM UTC", "1-May-2024 12:00 AM -12:00",
			"1714564800", "1714564800000", "1714564800000000", "1714564800000000000", "1714564800.0", "1.7145648e9", "1.7145648E+12",
		}},
		{Dates{}, "2024-05-01T12:00:00.0002Z", []string{"1714564800.000200", "2024-05-01 12:00:00,0002Z", "2024-05-01T12:00:00.000200999Z"}},
		{Dates{}, "2024-05-13T12:00:00Z", []string{"13.05.2024 12:00Z", "5/13/2024 12:00Z"}},
		{Dates{Zone: berlin}, noon, []string{"2024-05-01 14:00:00", "2024-05-01T14:00", "May 1, 2024 2:00 pm", noon}},
		{Dates{Zone: time.UTC}, "2024-05-01T00:00:00Z", []string{"2024-05-01", "1 May 2024"}},
		{Dates{Order: "dmy"}, noon, []string{"01/05/2024 12:00Z"}},
		{Dates{Order: "mdy"}, noon, []string{"05/01/2024 12:00Z"}},
		{Dates{}, "--timezone", []string{"2024-05-01 12:00:00", "2024-05-01"}},
		{Dates{Zone: berlin}, "--date-order", []string{"01/05/2024 12:00", "01.05.2024"}},
		{Dates{Order: "mdy"}, "--date-order mdy", []string{"13/05/2024 12:00Z"}},
		{Dates{Zone: berlin}, "ambiguous", []string{"2024-05-01 12:00:00 CST", "Wed May 1 12:00:00 IST 2024"}},
		{Dates{Zone: berlin}, "clock change", []string{"2024-03-31 02:30", "2024-10-27 02:30"}},
		{Dates{Zone: berlin}, "not a Unix time", []string{"20240501", "20240501120000", "45413.5", "0", "-1", "9e99"}},
		{
			Dates{Zone: berlin},
			"not a valid date",
			[]string{
				"", "yesterday", "2024-02-30T12:00:00Z", "2024-05-01 25:00", "01/05/24", "12:00",
				"10000-01-01T00:00:00Z", "2024-05-01 13:00 PM", "2024-05-01 12:00+99",
			},
		},
		{Dates{}, "1 to 9999", []string{"0000-12-31T00:00:00Z", "9999-12-31T23:00:00-05:00"}},
		{Dates{}, "zero time", []string{"0001-01-01T00:00:00Z"}},
	} {
		for _, text := range c.texts {
			at, err := c.dates.Parse(text)
			got := at.Format(time.RFC3339Nano)
			if err != nil {
				got = strings.ReplaceAll(err.Error(), noon, "")
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%q: got %s, want %s", text, got, c.want)
			}
		}
	}
}
