package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// checkRaise refuses the PUT of a raise that cannot take effect. It leaves an invalid request to the write.
func checkRaise(n *node.Node, c Change, findUsed func() consequence.UsedLimits) error {
	if c.Entity.Kind != rules.RaiseEntity || c.Method != http.MethodPut {
		return nil
	}
	raise, invalid := n.Rules().Raises().Place(c.Entity.Name, c.Body)
	if invalid != nil {
		return nil //nolint:nilerr // the write reports it, with the right status
	}
	report := consequence.OfRaise(n.Rules(), c.Entity.Name, nil, &raise, time.Now(), findUsed)
	if report.Refusal == "" {
		return nil
	}
	return front.NewProblem(http.StatusBadRequest, "rule", "The raise would have no effect. "+report.Refusal)
}

// raiseLookupTime bounds the search for limits in code, which delays a write.
const raiseLookupTime = 2 * time.Second

// usedLimits finds the limits in code that a raise may be meant for. name is the raise's valid name in the request.
func usedLimits(n *node.Node, name string) (used consequence.UsedLimits) {
	ctx, cancel := context.WithTimeout(context.Background(), raiseLookupTime)
	defer cancel()
	raise, _ := n.Rules().Raises().Find(name)
	raise.Client = hiding.KeyOf(rules.EntityName{Kind: rules.RaiseEntity, Name: name}, nil) // a lookup finds more by the key than by its hash
	if raise.IP != "" {                                                                     // the stored address is cut to its network, and would not find a key with the whole address
		raise.IP = typedAddress(name)
	}
	if !raise.Everyone {
		used.OfCustomer = limitsInCode(ctx, n, status.SubjectOf(raise.Client, "", raise.IP))
	}
	for _, rule := range n.Status(ctx).Rules {
		name, isInCode := strings.CutPrefix(rule.Rule, inCodePrefix)
		if !isInCode {
			continue
		}
		used.Names = append(used.Names, name)
		switch {
		case name != raise.Rule:
		case rule.Raise != nil:
			used.OfEveryone.Limit = rule.Raise.Limit
		default:
			used.OfEveryone.OfStore = true
		}
	}
	return used
}

// typedAddress returns the address in a name such as "ip=192.0.2.1&rule=login".
func typedAddress(name string) string {
	for part := range strings.SplitSeq(name, "&") {
		if ip, found := strings.CutPrefix(part, "ip="); found {
			return ip
		}
	}
	return ""
}

// inCodePrefix begins the name of a limit in code in a status.
const inCodePrefix = limit.CallerTier + "/"

// limitsInCode returns the limits in code that a key or an address has used, as far as a lookup finds them.
func limitsInCode(ctx context.Context, n *node.Node, subject status.Subject) (used []consequence.LimitInCode) {
	found, err := n.FindCustomer(ctx, subject, limit.Request{})
	if err != nil { // the raise then gets the warning that nothing was found
		return nil
	}
	keys := raisedKeys(n.Rules(), subject)
	for _, l := range found.Limits {
		if l.Origin != status.OriginCode {
			continue
		}
		inCode := consequence.LimitInCode{Name: l.Name, Limit: cmp.Or(l.Rate, l.Limit), OfStore: !l.CanRaise}
		if l.CanRaise {
			inCode.Name = l.Raise.Rule
			isNetwork := subject.Kind == status.AddressSubject && strings.Contains(l.Raise.Subject.Name, "/")
			inCode.OfOtherKey = (l.Raise.Subject != l.Subject || isNetwork) && !slices.Contains(keys, l.Raise.Subject.Name)
		}
		used = append(used, inCode)
	}
	return used
}

// raisedKeys returns the keys that the raise of a key or an address applies to, and their hashes.
func raisedKeys(set *rules.Set, subject status.Subject) []string {
	keys := []string{subject.Name}
	addr, isAddress := address.Parse(subject.Name)
	if isAddress && subject.Kind == status.AddressSubject {
		keys = address.Spellings(addr)
	}
	for _, key := range keys {
		keys = append(keys, set.Keys().Aliases(key)...)
	}
	return keys
}

// raiseIn returns nil for the body of a raise that does not exist.
func raiseIn(body []byte) *rules.Raise {
	r := new(rules.Raise)
	if json.Unmarshal(body, r) != nil {
		return nil
	}
	return r
}

// RaisesPath answers with a [RaiseList]. Each raise is below it, under its name.
const RaisesPath = "/v1/raises"

// RaiseList has the raises that have not ended.
type RaiseList struct {
	Raises []status.Raise `json:"raises"`
	Total  int            `json:"total"` // including the raises that the parameter max has left out
}

func (s *server) listRaises(w http.ResponseWriter, r *http.Request) error {
	n, err := s.node()
	if err != nil {
		return err
	}
	all := n.Raises()
	sort.SliceStable(all, func(i, j int) bool { return all[i].Everyone && !all[j].Everyone }) // max leaves those out last
	most, err := maxParameter(r, len(all))
	if err != nil {
		return err
	}
	return writePrivate(w, RaiseList{Raises: all[:min(len(all), most)], Total: len(all)})
}
