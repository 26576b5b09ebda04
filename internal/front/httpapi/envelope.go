package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/limit"
)

// A rawList is a list whose entries are decoded later.
type rawList []jsontext.Value

// UnmarshalJSONFrom stops at a list that is too long. A body of 4 MB could have two million entries, which would take
// twenty times as much memory.
func (l *rawList) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	field := d.StackPointer().LastToken()
	if d.PeekKind() == jsontext.KindBeginObject {
		*l = rawList{}
		return (&decoder{json: d}).notList(field)
	}
	var entries []jsontext.Value
	count := 0
	bounded := json.UnmarshalFromFunc(func(*jsontext.Decoder, *jsontext.Value) error {
		count++
		if count > maxChecks {
			return errLongBatch(field)
		}
		return errors.ErrUnsupported // the library decodes the entry
	})
	err := json.UnmarshalDecode(d, &entries, json.WithUnmarshalers(bounded))
	*l = entries
	return err
}

// readEnvelope decodes a body into the struct that into points to.
func (buf *buffers) readEnvelope(w http.ResponseWriter, r *http.Request, bound int64, into any) error {
	if err := buf.readBody(w, r, bound); err != nil {
		return err
	}
	return unmarshal("body", buf.decoder.body.Bytes(), into)
}

// unmarshal is json.Unmarshal with errors that name the field. what names the whole object.
func unmarshal(what string, text []byte, into any) error {
	err := json.Unmarshal(text, into, json.RejectUnknownMembers(true))
	if err == nil {
		return nil
	}
	if input, ok := errors.AsType[*limit.InputError](err); ok {
		return input
	}
	broken, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	wrong, isSemantic := errors.AsType[*json.SemanticError](err)
	switch {
	case isSyntax && errors.Is(err, jsontext.ErrDuplicateName):
		return errDuplicate(fieldPath(broken.JSONPointer))
	case isSyntax && jsontext.Value(text[:broken.ByteOffset]).IsValid():
		return errExtraData()
	case isSyntax || !isSemantic:
		return errSyntax(err)
	}
	field := what
	if wrong.JSONPointer != "" {
		field = fmt.Sprintf("%.60s", fieldPath(wrong.JSONPointer))
	}
	if errors.Is(err, json.ErrUnknownName) {
		return &limit.InputError{Field: field, Problem: "unknown field; expected one of: " + fieldNames(wrong.GoType)}
	}
	return &limit.InputError{Field: field, Problem: "must be " + expectedKind(wrong.GoType)}
}

func fieldNames(object reflect.Type) string {
	var names []string
	for field := range object.Fields() {
		names = append(names, field.Tag.Get("json"))
	}
	return strings.Join(names, ", ")
}

func expectedKind(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Slice:
		return "a list"
	case reflect.Struct:
		return "a JSON object"
	default:
		return fmt.Sprintf("a plain integer of at most %d bits", t.Bits())
	}
}
