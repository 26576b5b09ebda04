package blocklist

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// A column says which clients a column of a CSV file may have. Any text can be a key, even a title or the error
// page of a failed download, so only a header can announce keys.
type column int

const (
	withoutHeader column = iota // IP addresses and email addresses, which cannot be mistaken for anything else
	ofAddresses
	ofEmails
	ofKeys // and addresses
)

const (
	addressWords = `ip(v4|v6)?|cidr|network|subnet`
	emailWords   = `e?mail`
	clientWords  = `client|customer|user|key|token|login|visitor|addr|address|addresse|adresse|` + addressWords + `|` + emailWords
	// otherWords are not enough for a header, because a column named "id" or "name" seldom has the clients.
	otherWords = `id|name|api|source|src|remote|range|or`
)

var (
	headerWords = regexp.MustCompile(`^((` + clientWords + `|` + otherWords + `)s?)+$`)
	namesClient = regexp.MustCompile(clientWords)
	namesIP     = regexp.MustCompile(addressWords)
	namesEmail  = regexp.MustCompile(emailWords)
	namesKey    = regexp.MustCompile(`key|token`)
	// betweenWords makes "E-Mail", "client_ip" and "IP address" single words.
	betweenWords = strings.NewReplacer(" ", "", "_", "", "-", "", ".", "", "\u00a0", "")

	email = regexp.MustCompile(`^[^\s\pZ@<>,;:"'|][^\s\pZ@<>,;:"|]*@[\pL\pM\pN.-]+$`)
	// spreadsheetError matches what spreadsheets write in place of a value, and long numbers that they have rounded.
	spreadsheetError = regexp.MustCompile(`^(#N/A|#[A-Z/0]+[!?]|\d([.,]\d+)?E\+\d+)$`)
	// noClient matches the cells that exports have for a missing value or a sum.
	noClient = regexp.MustCompile(`(?i)^((grand |sub)?total:?|null|n/a|\\N|-+|\(\d+ rows?\))$`)
)

// columnUnder returns withoutHeader if the cell is not a header.
func columnUnder(cell string) column {
	words := betweenWords.Replace(strings.ToLower(cell))
	isIP := namesIP.MatchString(words)
	isMail := namesEmail.MatchString(words)
	switch {
	case !headerWords.MatchString(words) || !namesClient.MatchString(words):
		return withoutHeader
	case isIP == isMail || namesKey.MatchString(words):
		return ofKeys
	case isIP:
		return ofAddresses
	}
	return ofEmails
}

// mismatch returns the error for a cell that the column may not have.
func (c column) mismatch(text string) error {
	switch c {
	case ofAddresses:
		return fmt.Errorf(`%.64q is not an IP address or network; correct or remove the row, or name the column "client" if it has keys too`, text)
	case ofEmails:
		return fmt.Errorf(`%.64q is not an email address; correct or remove the row, or name the column "client" if it has other keys too`, text)
	}
	return fmt.Errorf(`%.64q is not an IP address or network, and the file does not begin with a header such as "client", "ip" or "email"; `+
		`write one address per line, like 192.0.2.1 or 2001:db8::/32, put the clients in the first column under such a header, or name their column with --column`, text)
}

func isAddress(text string) bool {
	entry, _ := schema.ListEntryFor(text)
	return entry.IP != ""
}

func isEmail(text string) bool { return email.MatchString(text) }

// isLike reports whether two cells both have an IP address, or both have an email address.
func isLike(a, b string) bool {
	return isAddress(a) && isAddress(b) || isEmail(a) && isEmail(strings.TrimSpace(b))
}

// addClient takes a cell that may have any key. It refuses a cell that is probably not the key that was meant, because
// the ban would succeed without keeping the client out.
func (r *reader) addClient(row row, width int) error {
	text := row.cells[0]
	entry, err := schema.ListEntryFor(text)
	switch {
	case err != nil:
		return err
	case width == 1 && strings.TrimSpace(strings.Join(row.cells[1:], "")) != "":
		return errors.New("has more columns than the header; if the client has a comma, put it in quotes")
	case entry.IP != "":
		return r.add(strings.TrimSpace(text))
	case row.isPadded[0]:
		return fmt.Errorf("%.64q has spaces around it; remove them, or put the client in quotes if they are part of it", strings.TrimSpace(text))
	case columnUnder(text) != withoutHeader || noClient.MatchString(text):
		return fmt.Errorf(`%.64q looks like a header, a total or a missing value; remove the row, and if it is a client, ban it with "ringlimit ban"`, text)
	case spreadsheetError.MatchString(text):
		return fmt.Errorf("%.64q is what a spreadsheet has made of the client; format the column as text, and export it again", text)
	}
	return r.addKey(text)
}

func (r *reader) addKey(key string) error {
	switch {
	case !utf8.ValidString(key) || strings.ContainsRune(key, utf8.RuneError):
		return fmt.Errorf("%.64q is not UTF-8; save the file as UTF-8", key)
	case strings.ContainsFunc(key, func(c rune) bool { return unicode.In(c, unicode.Cc, unicode.Cf) }):
		return fmt.Errorf("%.64q has a line break or an invisible character; remove it", key)
	}
	return r.appendNew(&r.list.Keys, key)
}
