package importer

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // the image has no time zone files
)

// Dates says how to read dates that are ambiguous by themselves. With the zero value, such
// dates are errors.
type Dates struct {
	Zone  *time.Location // of dates without a UTC offset
	Order string         // of dates like 01/02/2024: "dmy" or "mdy"
}

var (
	numberPattern = regexp.MustCompile(`^-?\d{1,20}(\.\d{1,20})?([eE]\+?\d\d?)?$`)
	offsetPattern = regexp.MustCompile(`^([+-])([01]?\d)(?::?([0-5]\d))?$`)
	basicPattern  = regexp.MustCompile(`^(\d{8}T\d\d)(\d\d)(\d\d)`)
	// Groups: before, hour, minute, second, fraction, AM or PM, UTC, offset, zone name, after.
	clockPattern = regexp.MustCompile(`^(.*?)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?([AP]M\b)?` +
		` ?(Z\b|UTC|GMT)? ?([+-][\d:]+)? ?([A-Z]{2,5}\b|\(.*\)|\[.*\])?(.*)$`)
	wordPattern = regexp.MustCompile(`\pL+|\d+`)

	// fillers are the words of a date that carry no information.
	fillers = strings.Fields("T AT ST ND RD TH MON TUE WED THU FRI SAT SUN MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY")

	errDate = errors.New("not a valid date; use a form like 2024-05-01T12:00:00Z, or Unix time")
)

// ParseZone parses an IANA time zone name, or a UTC offset such as +02:00.
func ParseZone(name string) (*time.Location, error) {
	m := offsetPattern.FindStringSubmatch(name)
	if m == nil {
		return time.LoadLocation(name)
	}
	seconds := number(m[2])*3600 + number(m[3])*60
	if m[1] == "-" {
		seconds = -seconds
	}
	return time.FixedZone(name, seconds), nil
}

// number is the value of a few digits, or 0 if there are none.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// Parse returns the instant in UTC, truncated to the microseconds that the server stores.
func (d Dates) Parse(text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		text = strings.Join(strings.Fields(text), " ")
		if numberPattern.MatchString(text) {
			t, err = parseUnix(text)
		} else {
			t, err = d.parseWritten(strings.ToUpper(text))
		}
	}
	t = t.UTC().Truncate(time.Microsecond)
	switch {
	case err != nil:
		return t, err
	case t.Year() < 1 || t.Year() > 9999:
		return t, errors.New("outside the years 1 to 9999")
	case t.IsZero():
		return t, errors.New("the zero time, which means that the date is not set")
	}
	return t, nil
}

// parseUnix parses seconds, milliseconds, microseconds or nanoseconds since 1970. Within the
// years 1980 to 2099 at most one unit fits, and none fits 20240501 or a spreadsheet's day count.
func parseUnix(text string) (time.Time, error) {
	if value, ok := new(big.Rat).SetString(text); ok {
		for _, unit := range []time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond} {
			nanos := new(big.Int).Mul(value.Num(), big.NewInt(int64(unit)))
			nanos.Quo(nanos, value.Denom())
			if t := time.Unix(0, nanos.Int64()).UTC(); nanos.IsInt64() && t.Year() >= 1980 && t.Year() < 2100 {
				return t, nil
			}
		}
	}
	return time.Time{}, errors.New("not a Unix time in the years 1980 to 2099; use a form like 2024-05-01T12:00:00Z")
}

// parseWritten parses an upper-case date with an optional time of day and zone.
func (d Dates) parseWritten(text string) (time.Time, error) {
	m := clockPattern.FindStringSubmatch(basicPattern.ReplaceAllString(text, "$1:$2:$3"))
	if m == nil {
		m = []string{1: text, 10: ""}
	}
	hour, minute, second, half, utc, offset, name := number(m[2]), number(m[3]), number(m[4]), m[6], m[7], m[8], m[9]
	day, err := d.parseDay(m[1] + " " + m[10])
	switch {
	case err != nil:
		return day, err
	case hour > 23 || minute > 59 || second > 59 || (half != "" && (hour < 1 || hour > 12)):
		return day, errDate
	case half == "AM":
		hour %= 12
	case half == "PM":
		hour = hour%12 + 12
	}
	zone := d.Zone
	switch {
	case offset != "":
		zone, err = ParseZone(offset)
		if err != nil {
			return day, errDate
		}
	case utc != "":
		zone = time.UTC
	case name != "":
		return day, fmt.Errorf("the zone name %s is ambiguous; replace it with a UTC offset such as +02:00", name)
	case zone == nil:
		return day, errors.New("no time zone; pass --timezone, for example --timezone UTC or --timezone Europe/Berlin")
	}
	nanos := number((m[5] + "000000000")[:9])
	return inZone(time.Date(day.Year(), day.Month(), day.Day(), hour, minute, second, nanos, time.UTC), zone)
}

func (d Dates) parseDay(text string) (time.Time, error) {
	words := slices.DeleteFunc(wordPattern.FindAllString(text, -1), func(w string) bool { return slices.Contains(fillers, w) })
	text = strings.Join(words, " ")
	for _, layout := range []string{"2006 1 2", "20060102", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006", "2006 Jan 2"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	dmy, dmyErr := time.Parse("2 1 2006", text)
	mdy, mdyErr := time.Parse("1 2 2006", text)
	switch {
	case dmyErr != nil && mdyErr != nil:
		return dmy, errDate
	case d.Order == "dmy" && dmyErr != nil, d.Order == "mdy" && mdyErr != nil:
		return dmy, fmt.Errorf("not a valid date with --date-order %s", d.Order)
	case d.Order == "mdy", dmyErr != nil:
		return mdy, nil
	case d.Order == "dmy", mdyErr != nil, dmy.Equal(mdy):
		return dmy, nil
	}
	return dmy, errors.New("day and month are ambiguous; pass --date-order dmy or --date-order mdy")
}

// inZone returns the only instant at which clocks in zone show what wall shows in UTC.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	var found []time.Time
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := wall.Add(near).In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second)
		if _, actual := t.In(zone).Zone(); actual == offset && !slices.ContainsFunc(found, t.Equal) {
			found = append(found, t)
		}
	}
	if len(found) != 1 {
		return wall, fmt.Errorf("a clock change in %s skips or repeats this time; add a UTC offset such as +02:00", zone)
	}
	return found[0], nil
}
