package blocklist

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Spamhaus publishes a JSON object on each line, and ends the file with one that has the number of the others:
//
//	{"cidr":"192.0.2.0/24","sblid":"SBL1","rir":"arin"}
//	{"type":"metadata","timestamp":1767225600,"records":1}
//
// The objects may also be spread over several lines, or be in an array, as tools such as jq write them.
type record struct {
	CIDR    string `json:"cidr"`
	ASN     any    `json:"asn"`
	Type    string `json:"type"`
	Records *int   `json:"records"`
}

// isJSON reports whether a text starts with an object, or with an array of objects. A line such as [2001:db8::1] is
// an address.
func isJSON(text string) bool {
	text = strings.TrimPrefix(strings.TrimSpace(text), "[")
	return strings.HasPrefix(strings.TrimSpace(text), "{")
}

func (r *reader) readJSON(text string) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	err := r.readRecords(decoder, strings.HasPrefix(strings.TrimSpace(text), "["))
	if err == nil {
		return nil
	}
	line := 1 + strings.Count(text[:decoder.InputOffset()], "\n")
	if _, isSyntax := errors.AsType[*json.SyntaxError](err); isSyntax || errors.Is(err, io.ErrUnexpectedEOF) {
		rest := text[decoder.InputOffset():] // it starts after the last value that could be read
		line += strings.Count(strings.TrimSuffix(rest, strings.TrimLeft(rest, " \t\n,")), "\n")
		err = fmt.Errorf("is not JSON, or is cut off: %w", err)
	}
	return fmt.Errorf("%s:%d: %w", r.name, line, err)
}

func (r *reader) readRecords(decoder *json.Decoder, isArray bool) error {
	if isArray {
		if _, err := decoder.Token(); err != nil {
			return err
		}
	}
	count := 0 // since the last metadata, because several files may be joined
	for decoder.More() {
		rec, err := nextRecord(decoder)
		if err != nil {
			return err
		}
		if rec.CIDR == "" {
			r.checkCount(rec.Records, count)
			count = 0
			continue
		}
		if err := r.add(strings.TrimSpace(rec.CIDR)); err != nil {
			return err
		}
		count++
	}
	if count > 0 && !isArray {
		r.warn("does not end with its metadata, so it may be cut off")
	}
	return readEnd(decoder, isArray)
}

// nextRecord returns a network, or else metadata.
func nextRecord(decoder *json.Decoder) (record, error) {
	var rec record
	err := decoder.Decode(&rec)
	_, hasWrongType := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case err == io.EOF:
		return rec, io.ErrUnexpectedEOF
	case err != nil && !hasWrongType:
		return rec, err
	case rec.CIDR == "" && rec.ASN != nil:
		return rec, errors.New("lists an autonomous system, which cannot be blocked; use a list of networks, such as drop_v4.json")
	case hasWrongType || rec.CIDR == "" && rec.Type != "metadata":
		return rec, errors.New(`is not a network; write it like {"cidr":"192.0.2.0/24"}`)
	}
	return rec, nil
}

// readEnd reads what follows the last record.
func readEnd(decoder *json.Decoder, isArray bool) error {
	if isArray {
		_, err := decoder.Token()
		if err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("has more text after the end of the list")
	}
	return nil
}

func (r *reader) checkCount(announced *int, count int) {
	if announced != nil && *announced != count {
		r.warn(fmt.Sprintf("has %d networks, but its metadata says %d", count, *announced))
	}
}

// warn keeps only the first warning, because the others would add nothing.
func (r *reader) warn(text string) {
	if len(r.list.Warnings) == 0 {
		r.list.Warnings = []string{r.name + ": " + text}
	}
}
