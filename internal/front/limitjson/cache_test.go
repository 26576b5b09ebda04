package limitjson

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

func TestCacheAgreesWithParse(t *testing.T) {
	texts := []string{"", "null", "{", `{"name":"incomplete"}`}
	for i := range cachedLimits + 2 {
		texts = append(texts, fmt.Sprintf(`{"name":"a","algorithm":"fixed_window","limit":%d,"window_s":1}`, i))
	}
	rapid.Check(t, func(t *rapid.T) {
		var cache Cache
		for _, text := range rapid.SliceOfN(rapid.SampledFrom(texts), 20, 40).Draw(t, "texts") {
			got, err := cache.Parse(text)
			want, wantErr := Parse(text)
			if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Fatalf("%s: got %+v, %v; want %+v, %v", text, got, err, want, wantErr)
			}
			if got != nil {
				got.Name = "changed by the caller"
			}
		}
	})
}
