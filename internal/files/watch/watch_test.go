package watch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// disk is a file in memory. "missing" cannot be read, "bad" is refused, and "large" is refused while the disk is full.
type disk struct {
	mu   sync.Mutex
	text string
	full bool
}

func (d *disk) write(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.full = text == "large"
	d.text = strings.TrimSuffix(text, ", with room")
}

func (d *disk) read() (string, Sum, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.text == "missing" {
		return "", Sum{}, errors.New("no such file")
	}
	return d.text, Hash([]byte(d.text)), nil
}

func (d *disk) apply(text string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case text == "bad":
		return errors.New("syntax error")
	case d.full:
		return Temporary(fmt.Errorf("no room at %v", time.Now())) // a new text each time
	}
	return nil
}

func TestChangesOverTime(t *testing.T) {
	for name, test := range map[string]struct {
		texts []string // the file has each for one interval, and the last one for an hour; at first it has "a"
		want  []string
	}{
		"unchanged":            {[]string{"a"}, nil},
		"changed":              {[]string{"b"}, []string{"2s applied b"}},
		"written slowly":       {[]string{"b", "bc", "bcd"}, []string{"4s applied bcd"}},
		"changed and back":     {[]string{"b", "a"}, nil},
		"refused":              {[]string{"bad"}, []string{"2s refused bad"}},
		"refused and repaired": {[]string{"bad", "bad", "a"}, []string{"2s refused bad", "4s applied a"}},
		"refused twice":        {[]string{"bad", "bad", "b", "b", "bad"}, []string{"2s refused bad", "4s applied b", "6s refused bad"}},
		"replaced":             {[]string{"missing", "b"}, []string{"3s applied b"}},
		"missing for a moment": {[]string{"missing", "a", "missing", "a"}, nil},
		"lost":                 {[]string{"missing"}, []string{"2s unreadable"}},
		"lost twice":           {[]string{"missing", "missing", "a", "missing"}, []string{"2s unreadable", "3s applied a", "5s unreadable"}},
		"refused for a while":  {[]string{"large", "large", "large", "large", "large, with room"}, []string{"2s refused large", "5s applied large"}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				got := watchWhileWriting(t, test.texts)
				if !slices.Equal(got, test.want) {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}

// watchWhileWriting writes the texts between polls, and returns what the polls have reported.
func watchWhileWriting(t *testing.T, texts []string) (events []string) {
	d := &disk{text: "a"}
	file, _, err := Open(d.read)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	go func() {
		time.Sleep(Interval / 2)
		for _, text := range texts {
			d.write(text)
			time.Sleep(Interval)
		}
	}()
	Run(ctx, slog.New(slog.DiscardHandler), func() {
		var offered string
		applied, err := file.Poll(func(text string) error {
			offered = text
			return d.apply(text)
		})
		_, unreadable := errors.AsType[*ReadError](err)
		switch {
		case applied:
			events = append(events, fmt.Sprint(time.Since(began), " applied ", offered))
		case unreadable:
			events = append(events, fmt.Sprint(time.Since(began), " unreadable"))
		case err != nil:
			events = append(events, fmt.Sprint(time.Since(began), " refused ", offered))
		}
	})
	return events
}

// Reload does not wait for a second read and repeats errors, and later polls repeat nothing that it has done.
func TestReload(t *testing.T) {
	d := &disk{text: "a"}
	file, _, err := Open(d.read)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ text, want string }{
		{"a", "<nil>"}, {"b", "<nil>"}, {"bad", "syntax error"}, {"bad", "syntax error"}, {"missing", "no such file"}, {"missing", "no such file"}, {"b", "<nil>"},
	} {
		d.write(step.text)
		offered := "missing"
		err := file.Reload(func(text string) error {
			offered = text
			return d.apply(text)
		})
		if fmt.Sprint(err) != step.want || offered != step.text || file.Idle() == (step.text == "missing") {
			t.Errorf("%s: offered %q, error %v, idle %v", step.text, offered, err, file.Idle())
		}
		for range 3 {
			if applied, err := file.Poll(d.apply); applied || err != nil {
				t.Errorf("%s: a later poll returns %v, %v", step.text, applied, err)
			}
		}
	}
}

func TestHashKeepsPartsApart(t *testing.T) {
	if Hash([]byte("ab"), []byte("c")) == Hash([]byte("a"), []byte("bc")) {
		t.Error("moving a byte to the next part does not change the sum")
	}
}
