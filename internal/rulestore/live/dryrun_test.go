package live

import (
	"bytes"
	"errors"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestDryRunPredictsTheChange(t *testing.T) {
	for _, asTable := range []bool{false, true} {
		s := NewStore("a")
		s.Initialize(listFile(rules.BlockedEntity, map[string]int{"c": 2}, asTable).set, Birth{})
		block, shorter := endingIn("c", 1).Entity(rules.BlockedEntity)
		_, longer := endingIn("c", 3).Entity(rules.BlockedEntity)
		for _, step := range []Entry{
			{Name: tier("free"), Body: limits(1)}, {Name: tier("free")}, {Name: tier("free")},
			{Name: block, Body: longer}, {Name: block, Body: shorter}, {Name: block}, {Name: block},
		} {
			change := func(p Precondition) (was, is Entry, err error) {
				if step.Body == nil {
					return s.Delete(step.Name, p)
				}
				return s.Put(step.Name, step.Body, p)
			}
			before := s.Summary()
			_, predicted, predictedErr := change(Precondition{DryRun: true})
			if s.Summary() != before {
				t.Fatalf("%s: a dry run has changed the store", step.Name)
			}
			if _, is, err := change(Precondition{}); !bytes.Equal(is.Body, predicted.Body) || !errors.Is(err, predictedErr) {
				t.Errorf("%s: got %s, %v, but the dry run said %s, %v", step.Name, is.Body, err, predicted.Body, predictedErr)
			}
		}
	}
}
