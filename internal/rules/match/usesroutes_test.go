package match_test

import "testing"

func TestUsesHTTPRoutes(t *testing.T) {
	for file, want := range map[string]bool{
		tierOf(`by: [ip]`) + "\nblocked: [{route: /admin/}]": true,

		tierOf(`route_pattern: "POST /"`):             true,
		tierOf(`costs: {/export: 2}`):                 true,
		tierOf(`by: [route]`):                         true,
		tierOf(`by: [ip]`):                            false,
		tierOf(`route_pattern: /`):                    false,
		tierOf(`route_pattern: "*", by: [route]`):     false,
		tierOf(`route_pattern: job, costs: {job: 2}`): false,
	} {
		if got := parse(t, file).UsesHTTPRoutes(); got != want {
			t.Errorf("%s: got %t, want %t", file, got, want)
		}
	}
}
