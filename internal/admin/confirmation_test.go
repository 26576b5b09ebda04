package admin

import (
	"net/http"
	"reflect"
	"testing"
)

func TestAConfirmationSurvivesItsHeaders(t *testing.T) {
	for _, want := range []Confirmation{
		{},
		{Unconfirmed: true},
		{UnreachedNodes: []string{"node-1", "a, b", "é%20\n"}},
	} {
		h := http.Header{}
		want.setHeaders(h)
		if got := ConfirmationIn(h); !reflect.DeepEqual(got, want) {
			t.Errorf("%v says %+v, want %+v", h, got, want)
		}
	}
}
