package ringlimit

import (
	"errors"
	"reflect"
	"testing"

	"go.opentelemetry.io/otel/trace/noop"
)

// someValue returns a value of a type that is not its zero value.
func someValue(t *testing.T, of reflect.Type) reflect.Value {
	switch of.Kind() {
	case reflect.Bool:
		return reflect.ValueOf(true)
	case reflect.String:
		return reflect.ValueOf("text")
	case reflect.Pointer:
		return reflect.New(of.Elem())
	case reflect.Slice:
		return reflect.MakeSlice(of, 1, 1)
	case reflect.Func:
		return reflect.MakeFunc(of, nil)
	case reflect.Interface:
		if tracer := reflect.ValueOf(noop.Tracer{}); tracer.Type().Implements(of) {
			return tracer
		}
		t.Fatalf("the test has no value of the type %v", of)
	}
	return reflect.ValueOf(1).Convert(of)
}

func TestEveryFieldOfConfigReachesTheNode(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Config]()) {
		var cfg Config
		reflect.ValueOf(&cfg).Elem().FieldByIndex(field.Index).Set(someValue(t, field.Type))
		passed := reflect.ValueOf(cfg.internal()).FieldByName(field.Name)
		if !passed.IsValid() || passed.IsZero() {
			t.Errorf("Config.internal does not pass on %s", field.Name)
		}
	}
}

func TestStartReturnsAConfigErrorForEachInvalidField(t *testing.T) {
	n, err := Start(t.Context(), Config{Name: "a", Memory: -1, Expect: -1})
	joined, ok := err.(interface{ Unwrap() []error })
	if n != nil || !ok {
		t.Fatalf("Start returned %v, %v", n, err)
	}
	var fields []string
	for _, part := range joined.Unwrap() {
		if wrong, ok := errors.AsType[*ConfigError](part); ok {
			fields = append(fields, wrong.Field)
		}
	}
	if !reflect.DeepEqual(fields, []string{"memory", "expect"}) {
		t.Errorf("%q has ConfigErrors for %v", err, fields)
	}
}

// A Node would get the fields and methods of any internal part that it embedded.
func TestNodeShowsNoInternalParts(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Node]()) {
		if field.IsExported() || field.Anonymous && reflect.PointerTo(field.Type).NumMethod()+field.Type.NumMethod() > 0 {
			t.Errorf("programs can use Node.%s", field.Name)
		}
	}
}
