package document

import (
	"bytes"

	"github.com/goccy/go-yaml/token"

	"github.com/ringlimit/ringlimit/internal/files/syntax"
)

// A Receiver is offered the entries of a file's sections as they are read. An entry that it takes is left
// out of the tree, so a large file is never in memory as a whole. An error ends the reading.
type Receiver interface {
	// TakeMember is offered each member of a mapping that is the value of a top-level key.
	TakeMember(section string, m Member) (taken bool, err error)
	// TakeItem is offered each item of a list that is the value of a top-level key.
	TakeItem(section string, item *Value) (taken bool, err error)
}

// treeBuilder makes values of the events of a document.
type treeBuilder struct {
	json    bool
	root    *Value
	open    []openValue
	entries Receiver // may be nil
}

// openValue is a list or mapping that has not ended yet.
type openValue struct {
	*Value
	next   Member // the key whose value comes next
	hasKey bool
}

func (b *treeBuilder) visit(e syntax.Event) error {
	at := e.At
	switch e.Kind {
	case syntax.Document, syntax.Property:
		return nil
	case syntax.Mapping:
		b.open = append(b.open, openValue{Value: &Value{Kind: Mapping, At: at}})
		return nil
	case syntax.List:
		b.open = append(b.open, openValue{Value: &Value{Kind: List, At: at}})
		return nil
	case syntax.End:
		done := b.innermost().Value
		b.open = b.open[:len(b.open)-1]
		return b.add(done)
	}
	if in := b.innermost(); in != nil && in.Kind == Mapping && !in.hasKey {
		in.next, in.hasKey = Member{Key: string(e.Text), At: at}, true
		return nil
	}
	v := &Value{Kind: Text, At: at, Text: string(e.Text)}
	switch {
	case e.Kind == syntax.Plain && b.json:
		v.resolveJSON(e.Text)
	case e.Kind == syntax.Plain:
		v.resolveYAML()
	}
	return b.add(v)
}

func (b *treeBuilder) innermost() *openValue {
	if len(b.open) == 0 {
		return nil
	}
	return &b.open[len(b.open)-1]
}

// add puts a complete value in its place.
func (b *treeBuilder) add(v *Value) error {
	in := b.innermost()
	switch {
	case in == nil:
		b.root = v
		return nil
	case in.Kind == List:
		if b.entries != nil && len(b.open) == 2 {
			taken, err := b.entries.TakeItem(b.open[0].next.Key, v)
			if taken {
				return err
			}
		}
		in.Items = append(in.Items, v)
		return nil
	}
	in.next.Value, in.hasKey = v, false
	if b.entries != nil && len(b.open) == 2 {
		taken, err := b.entries.TakeMember(b.open[0].next.Key, in.next)
		if taken {
			return err
		}
	}
	in.Members = append(in.Members, in.next)
	return nil
}

// resolveJSON sets the kind of a JSON literal or number.
func (v *Value) resolveJSON(text []byte) {
	switch {
	case v.Text == "null":
		v.Kind, v.Text = Null, ""
	case v.Text == "true" || v.Text == "false":
		v.Kind = Bool
	case bytes.ContainsAny(text, ".eE"):
		v.Kind = Fraction
	default:
		v.Kind = Int
	}
}

// resolveYAML sets the kind of a YAML scalar without quotes.
func (v *Value) resolveYAML() {
	switch v.Text {
	case "":
		v.Kind, v.Text = Null, "null"
	case "~", "null", "Null", "NULL":
		v.Kind = Null
	case "true", "True", "TRUE":
		v.Kind, v.Text = Bool, "true"
	case "false", "False", "FALSE":
		v.Kind, v.Text = Bool, "false"
	case ".inf", ".Inf", ".INF", "-.inf", "-.Inf", "-.INF", ".nan", ".NaN", ".NAN":
		v.Kind = Other
	default:
		v.Kind = numberKind(v.Text)
	}
}

// numberKind returns the kind of a YAML number, or Text.
func numberKind(text string) Kind {
	if c := text[0]; c > '9' || c < '+' {
		return Text
	}
	switch number := token.ToNumber(text); {
	case number == nil:
		return Text
	case number.Type == token.NumberTypeFloat:
		return Fraction
	}
	return Int
}
