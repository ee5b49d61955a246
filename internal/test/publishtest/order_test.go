package publishtest

import (
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

type jobs map[string]struct {
	Needs yaml.Node // a name or a list
	If    string
}

// before returns the jobs that a job waits for, directly or not.
func (j jobs) before(name string) (all []string) {
	needs := j[name].Needs
	for _, need := range append([]*yaml.Node{&needs}, needs.Content...) {
		if need.Value != "" {
			all = append(append(all, need.Value), j.before(need.Value)...)
		}
	}
	return all
}

// succeeds follows GitHub's rules: unless its condition says otherwise, a job needs the success of all earlier ones.
func (j jobs) succeeds(name, failing string) bool {
	return name != failing && !slices.ContainsFunc(j.before(name), func(need string) bool {
		required := !strings.Contains(j[name].If, "!cancelled()") || strings.Contains(j[name].If, "&& needs."+need+".result == 'success'")
		return required && !j.succeeds(need, failing)
	})
}

func TestWhatAFailureWithholds(t *testing.T) {
	text, err := os.ReadFile(workflow)
	check(t, err)
	var file struct{ Jobs jobs }
	check(t, yaml.Unmarshal(text, &file))
	if strings.Contains(string(text), "NPM_TOKEN") {
		t.Error("the workflow must publish to npm as a trusted publisher")
	}
	builds := strings.Fields("test build image-build macos-archive android-sample ios-sample expo-sample")
	for name := range file.Jobs {
		for _, build := range builds {
			if !slices.Contains(builds, name) && !slices.Contains(file.Jobs.before(name), build) {
				t.Errorf("%s publishes before %s has ended", name, build)
			}
		}
	}
	const all = "github image chart npm npm-react-native pypi maven swift go"
	for failing, want := range map[string]string{
		"nothing": "", "test": all, "build": all, "image-build": all, "macos-archive": all, "github": all,
		"android-sample": "maven", "ios-sample": "swift", "expo-sample": "npm-react-native",
		"npm": "npm npm-react-native", "image": "image chart", "pypi": "pypi", "maven": "maven", "swift": "swift", "go": "go",
	} {
		withheld := slices.DeleteFunc(strings.Fields(all), func(name string) bool { return file.Jobs.succeeds(name, failing) })
		if got := strings.Join(withheld, " "); got != want {
			t.Errorf("a failure of %s withholds %q, want %q", failing, got, want)
		}
	}
}
