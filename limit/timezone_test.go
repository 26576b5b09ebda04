package limit

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestMissingTimezoneDatabaseNamesTheImport(t *testing.T) {
	const advice = `import _ "time/tzdata"`
	noDatabase := func(string) (*time.Location, error) { return nil, errors.New("unknown time zone") }
	if err := checkTimezoneName("Asia/Tokyo", noDatabase); err == nil || !strings.Contains(err.Problem, advice) {
		t.Errorf("without a database, the error is %v", err)
	}
	if err := checkTimezoneName("Asia/Tokio", time.LoadLocation); err == nil || strings.Contains(err.Problem, advice) {
		t.Errorf("for a misspelled name, the error is %v", err)
	}
}
