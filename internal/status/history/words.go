package history

import (
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/status"
)

// Customer returns how a sentence names a customer, such as "the key mallory".
func Customer(subject status.Subject) string {
	switch subject.Kind {
	case status.AccountSubject:
		return "the account " + Name(subject.Name)
	case status.AddressSubject:
		return "the IP address " + Name(subject.Name)
	}
	return "the key " + Name(subject.Name)
}

// Name returns a name for a sentence. It quotes a name that could be mistaken for a part of the sentence, because
// strangers choose keys.
func Name(name string) string {
	needsQuotes := func(r rune) bool { return r == ' ' || r == '"' || !strconv.IsPrint(r) }
	if name == "" || strings.ContainsFunc(name, needsQuotes) {
		return strconv.Quote(name)
	}
	return name
}
