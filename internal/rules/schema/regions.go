package schema

import (
	"fmt"
	"net"
	"regexp"
	"sort"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/document"
)

// Limits on the list of regions.
const (
	MaxRegions   = 16
	MaxWeight    = 1_000_000
	maxAddresses = 16
)

// RegionList is the Name of the only entity of kind [RegionsEntity].
const RegionList = "all"

// Region is a cluster that shares the limits with scope: global with other clusters.
type Region struct {
	Name string `json:"-"`
	// Weight determines the region's share of each global limit. A region with weight 0 only borrows.
	Weight int64 `json:"weight"`
	// Connect lists the addresses (host:port) of some of the region's nodes.
	Connect []string `json:"connect,omitempty"`
	// Gone declares that the region no longer allows any requests, for when it cannot report that
	// itself.
	Gone bool `json:"gone,omitempty"`
}

// CheckRegionName returns an error if name is not a valid region name.
func CheckRegionName(name string) error {
	if ok, _ := regexp.MatchString(`^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$`, name); !ok || net.ParseIP(name) != nil {
		return fmt.Errorf("%.64q is not a valid region name; it is used as a DNS name in certificates, so use up to 63 lowercase letters, digits, hyphens and dots, like eu-west-1", name)
	}
	return nil
}

const regionExample = "{weight: 1, connect: [eu.limits.example.com:7705]}"

func (r *reader) readRegions(ed *entityDraft, v *document.Value) {
	before := r.found
	entries, _ := r.entries(v, ed.path, "{eu: "+regionExample+"}")
	for _, e := range r.atMost(entries, MaxRegions, "regions") {
		path := document.Join(ed.path, e.Key)
		if err := CheckRegionName(e.Key); err != nil {
			r.report(e.At, path, "%v", err)
		}
		ed.Regions = append(ed.Regions, r.readRegion(e, path))
	}
	sort.Slice(ed.Regions, func(i, j int) bool { return ed.Regions[i].Name < ed.Regions[j].Name })
	if r.found == before && len(Weights(ed.Regions)) == 0 {
		r.report(v.At, ed.path, "has no region with a weight; add at least one, like eu: %s", regionExample)
	}
}

func (r *reader) readRegion(e document.Member, path string) Region {
	region, before := Region{Name: e.Key, Weight: 1}, r.found
	fields, _ := r.entries(e.Value, path, regionExample)
	for _, f := range fields {
		switch path := document.Join(path, f.Key); {
		case f.Key != "weight" && f.Key != "connect" && f.Key != "gone":
			r.report(f.At, path, "unknown field; expected one of: weight, connect, gone")
		case f.Value.Kind == document.Null || f.Value.IsBlank():
		case f.Key == "connect":
			region.Connect = r.readAddresses(f.Value, path)
		case f.Key == "gone":
			region.Gone, _ = r.boolean(f.Value, path)
		default:
			if region.Weight, _ = r.integer(f.Value, path); region.Weight < 0 || region.Weight > MaxWeight {
				r.report(f.Value.At, path, "is %d; it must be an integer from 0 to %d", region.Weight, MaxWeight)
			}
		}
	}
	if r.found == before && len(region.Connect) == 0 && !region.Gone {
		r.report(e.At, document.Join(path, "connect"), "is missing; a region looks like %s", regionExample)
	}
	return region
}

func (r *reader) readAddresses(v *document.Value, path string) (addresses []string) {
	items := []*document.Value{v} // a single address needs no brackets
	if v.Kind == document.List {
		items = v.Items
	}
	if len(items) > maxAddresses {
		r.report(v.At, path, "has %d addresses; at most %d are allowed, but one DNS name can resolve to many nodes", len(items), maxAddresses)
	}
	for _, item := range items {
		text, ok := r.text(item, path, "eu.limits.example.com:7705")
		host, port, _ := net.SplitHostPort(strings.TrimSpace(text))
		if n, err := strconv.ParseUint(port, 10, 16); ok && (err != nil || n == 0 || host == "" || strings.ContainsAny(host, "/ ")) {
			r.report(item.At, path, "is %.64q; it must be host:port, like eu.limits.example.com:7705", text)
		}
		addresses = append(addresses, net.JoinHostPort(host, port))
	}
	return addresses
}

// Weights returns the weights of the regions that have a share, keyed by region name.
func Weights(regions []Region) map[string]int64 {
	weights := map[string]int64{}
	for _, region := range regions {
		if region.Weight > 0 && !region.Gone {
			weights[region.Name] = region.Weight
		}
	}
	return weights
}
