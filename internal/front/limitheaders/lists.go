package limitheaders

import (
	"iter"
	"strings"
)

const memberSeparator = ", "

// joinLists joins the values that two nested limiters have for RateLimit, or for RateLimit-Policy. A name that both
// lists have appears once, with the parameters of the stricter limiter.
func joinLists(outer, inner string, innerIsStricter bool) string {
	if innerIsStricter && strings.Contains(inner, outer) {
		return inner // the lists have been joined before
	}
	if areUnrelated(outer, inner) {
		return outer + memberSeparator + inner
	}
	members := make([]string, 0, 8)
	for name, member := range membersOf(outer) {
		namesake := findMember(inner, name)
		if namesake != "" && innerIsStricter {
			member = namesake
		}
		members = append(members, member)
	}
	for name, member := range membersOf(inner) {
		if findMember(outer, name) == "" {
			members = append(members, member)
		}
	}
	return strings.Join(members, memberSeparator)
}

// areUnrelated is a quick test for the usual case, in which each list has one member, and their names differ.
func areUnrelated(a, b string) bool {
	isOneMember := func(list string) bool { return list != "" && !strings.Contains(list, memberSeparator) }
	return isOneMember(a) && isOneMember(b) && !strings.EqualFold(quotedPrefix(a), quotedPrefix(b))
}

// findMember returns the member of a list that has the given quoted name, or "".
func findMember(list, name string) string {
	for other, member := range membersOf(list) {
		if strings.EqualFold(other, name) {
			return member
		}
	}
	return ""
}

// membersOf yields the quoted name and the whole text of each member of a list that appendMember has built.
func membersOf(list string) iter.Seq2[string, string] {
	return func(yield func(name, member string) bool) {
		for list != "" {
			name := quotedPrefix(list) // it may contain the separator
			params, rest, _ := strings.Cut(list[len(name):], memberSeparator)
			if !yield(name, list[:len(name)+len(params)]) {
				return
			}
			list = rest
		}
	}
}

// quotedPrefix returns the quoted string with which s begins.
func quotedPrefix(s string) string {
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '"':
			return s[:i+1]
		}
	}
	return s
}
