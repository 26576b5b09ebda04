package settings

import (
	"strings"
	"testing"
)

func TestSourcesOfTheZone(t *testing.T) {
	for _, test := range []struct{ variable, file, want string }{
		{want: "host-1"},
		{variable: " ", file: "zone:", want: "host-1"},
		{variable: "eu-west-1a\n", want: "eu-west-1a"},
		{file: "zone: 1", want: "1"},
		{file: "zone: 010", want: "010"},
		{file: "zone: 1.10", want: "1.10"},
		{file: "zone: no", want: "no"},
	} {
		env := map[string]string{"RINGLIMIT_ZONE": test.variable, defaultZoneVariable: "host-1"}
		s, err := loadAll(t, nil, env, test.file)
		if err != nil || s.Zone != test.want {
			t.Errorf("%+v: got %q, %v", test, s.Zone, err)
		}
	}
}

func TestInvalidZoneNamesItsVariable(t *testing.T) {
	for _, variable := range []string{"RINGLIMIT_ZONE", defaultZoneVariable} {
		_, err := loadAll(t, nil, map[string]string{variable: "$(NODE)"}, "")
		if err == nil || !strings.HasPrefix(err.Error(), variable+`: "$(NODE)" contains '$'`) {
			t.Errorf("%s: got %v", variable, err)
		}
	}
}
