package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// maxBytes is far above what a scenario needs.
const maxBytes = 64 << 10

// The shape of a file. Texts are read further by compile, so that every error
// can say where it stands.
type (
	file struct {
		About    string                      `yaml:"about"`
		Nodes    int                         `yaml:"nodes"`
		Needs    int                         `yaml:"needs"`
		Start    string                      `yaml:"start"`
		From     string                      `yaml:"from"`
		Network  string                      `yaml:"network"`
		Serve    []string                    `yaml:"serve"`
		Secret   bool                        `yaml:"secret_keys"`
		Files    int                         `yaml:"files"`
		Memory   string                      `yaml:"cgroup_memory"`
		Data     bool                        `yaml:"data"`
		Disk     string                      `yaml:"disk"`
		Join     string                      `yaml:"join_by"`
		Patience string                      `yaml:"patience"`
		Hot      int                         `yaml:"hot"`
		Holds    *holds                      `yaml:"holds"`
		Counters []counter                   `yaml:"counters"`
		Rules    map[string]map[string]int64 `yaml:"rule_files"`
		Steps    []step                      `yaml:"steps"`
		Bounds   bounds                      `yaml:"bounds"`

		Regions   []Region `yaml:"regions"`
		LinkDelay string   `yaml:"link_delay"`
		Zones     []string `yaml:"zones"`

		Platform  *platform `yaml:"platform"`
		Instances int       `yaml:"instances"`
	}
	counter struct {
		Name       string `yaml:"name"`
		Algorithm  string `yaml:"algorithm"`
		Limit      int64  `yaml:"limit"`
		Window     string `yaml:"window"`
		Burst      int64  `yaml:"burst"`
		OnFailure  string `yaml:"on_failure"`
		Durability string `yaml:"durability"`
		Scope      string `yaml:"scope"`
		Keys       int    `yaml:"keys"`
		Once       bool   `yaml:"once"`
		NeverFull  bool   `yaml:"never_full"`
		Reserve    int    `yaml:"reserve"`

		Costs []int    `yaml:"costs"`
		With  []string `yaml:"with"`
	}
	holds struct {
		Shortest string `yaml:"shortest"`
		Longest  string `yaml:"longest"`
		Clients  int    `yaml:"clients"`
		At       []int  `yaml:"at"`
	}
	step struct {
		Load      *load    `yaml:"load"`
		Fill      string   `yaml:"fill"`
		Flood     string   `yaml:"flood"`
		Wait      string   `yaml:"wait"`
		FreshKeys bool     `yaml:"fresh_keys"`
		Settle    string   `yaml:"settle"`
		Join      *join    `yaml:"join"`
		Kill      string   `yaml:"kill"`
		Terminate *ending  `yaml:"terminate"`
		Pause     *pause   `yaml:"pause"`
		Start     string   `yaml:"start"`
		Restart   *restart `yaml:"restart"`
		Setup     *setup   `yaml:"setup"`
		Await     *await   `yaml:"await"`
		Names     string   `yaml:"names"`
		FillDisk  string   `yaml:"fill_disk"`
		FreeDisk  string   `yaml:"free_disk"`
		Begin     string   `yaml:"begin"`
		Forget    bool     `yaml:"forget_keys"`
		Resets    string   `yaml:"resets"`
		Limit     *limit   `yaml:"limit"`
		Cut       *cut     `yaml:"cut"`
		Heal      bool     `yaml:"heal"`
		Attack    *attack  `yaml:"attack"`
		Random    *random  `yaml:"random"`
		Repeat    *repeat  `yaml:"repeat"`
		Expect    *expect  `yaml:"expect"`
		Links     string   `yaml:"links"`

		Region      *RegionStep `yaml:"region"`
		Throttle    *throttle   `yaml:"throttle"`
		Overload    *overload   `yaml:"overload"`
		FillAtEach  string      `yaml:"fill_at_each_node"`
		KillClients int         `yaml:"kill_clients"`
		Freeze      string      `yaml:"freeze"`
		Resume      string      `yaml:"resume"`
		ResetKeys   string      `yaml:"reset_keys"`
		Audit       string      `yaml:"audit"`

		Scale           int              `yaml:"scale"`
		Rollout         string           `yaml:"rollout"`
		CrashingRelease *CrashingRelease `yaml:"crashing_release"`
		Vanish          int              `yaml:"vanish"`
	}
	load struct {
		Steady  int            `yaml:"steady"`
		Bursty  int            `yaml:"bursty"`
		Regions map[string]int `yaml:"regions"`
	}
	expect struct {
		For    string            `yaml:"for"`
		Least  map[string]string `yaml:"least"`
		Most   map[string]string `yaml:"most"`
		Leased string            `yaml:"leased"`
		Exact  bool              `yaml:"exact"`
		Free   string            `yaml:"free"`

		Unanswered  string `yaml:"unanswered"`
		OwnedWithin string `yaml:"owned_within"`
		RingChanges *int   `yaml:"ring_changes"`
	}
	join struct {
		Count   int    `yaml:"count"`
		Ready   *bool  `yaml:"ready"`
		Clock   string `yaml:"clock"`
		Alien   bool   `yaml:"alien"`
		Build   string `yaml:"build"`
		Refused string `yaml:"refused"`
	}
	ending struct {
		Nodes string `yaml:"nodes"`
		Wait  string `yaml:"wait"`
	}
	pause struct {
		Node string `yaml:"node"`
		For  string `yaml:"for"`
	}
	throttle struct {
		Nodes   string `yaml:"nodes"`
		Percent int    `yaml:"percent"`
		For     string `yaml:"for"`
	}
	overload struct {
		Protocol string `yaml:"protocol"`
		Percent  int    `yaml:"percent"`
		InFlight int    `yaml:"in_flight"`
		Times    []int  `yaml:"times"`
		For      string `yaml:"for"`
	}
	restart struct {
		Nodes  string `yaml:"nodes"`
		Signal string `yaml:"signal"`
		Down   string `yaml:"down"`
		Settle string `yaml:"settle"`
		Back   bool   `yaml:"back"`
	}
	setup struct {
		Nodes       string       `yaml:"nodes"`
		Clock       string       `yaml:"clock"`
		Serve       []string     `yaml:"serve"`
		Rules       string       `yaml:"rules"`
		Data        string       `yaml:"data"`
		CountersOf  string       `yaml:"counters_of"`
		Secrets     string       `yaml:"secrets"`
		Certificate *certificate `yaml:"certificate"`
		Back        *bool        `yaml:"back"`
	}
	certificate struct {
		Of  string `yaml:"of"`
		For string `yaml:"for"`
	}
	await struct {
		Nodes  string `yaml:"nodes"`
		In     string `yaml:"in"`
		Text   string `yaml:"text"`
		Within string `yaml:"within"`
	}
	cut struct {
		From    []int  `yaml:"from"`
		To      []int  `yaml:"to"`
		OneWay  bool   `yaml:"one_way"`
		Only    string `yaml:"only"`
		Percent *int   `yaml:"percent"`
		Reject  bool   `yaml:"reject"`
		Delay   string `yaml:"delay"`
		Jitter  string `yaml:"jitter"`
	}
	limit struct {
		Node    string `yaml:"node"`
		Counter string `yaml:"counter"`
		To      int64  `yaml:"to"`
	}
	attack struct {
		Kind        string `yaml:"kind"`
		Nodes       string `yaml:"nodes"`
		Connections int    `yaml:"connections"`
		For         string `yaml:"for"`
	}
	random struct {
		For   string   `yaml:"for"`
		Pause string   `yaml:"pause"`
		Kinds []string `yaml:"kinds"`
	}
	repeat struct {
		Times int    `yaml:"times"`
		Steps []step `yaml:"steps"`
	}
	bounds struct {
		Extra      string `yaml:"extra"`
		Slack      int    `yaml:"slack"`
		Recent     string `yaml:"recent"`
		Stopping   bool   `yaml:"stopping"`
		Unanswered string `yaml:"unanswered"`
		Homeless   string `yaml:"homeless"`
		Missing    string `yaml:"missing"`
		Dark       string `yaml:"dark"`
		Exit       string `yaml:"exit"`
		Resets     string `yaml:"resets"`
		Ready      string `yaml:"ready"`
		Thawed     bool   `yaml:"thawed"`
		Counted    bool   `yaml:"counted"`
		Growth     string `yaml:"growth"`

		StaysUsedUp bool   `yaml:"stays_used_up"`
		KeepsUsage  bool   `yaml:"keeps_usage"`
		EveryWindow bool   `yaml:"every_window"`
		Latency     string `yaml:"latency"`
		Free        string `yaml:"free"`

		NoNewLimit bool   `yaml:"no_new_limit"`
		Unowned    string `yaml:"unowned"`

		UnansweredInRollout string `yaml:"unanswered_in_rollout"`

		NeverTwice   bool   `yaml:"never_twice"`
		Miscounted   string `yaml:"miscounted"`
		WrongDenials string `yaml:"wrong_denials"`
		Ownerless    string `yaml:"ownerless"`
		Local        string `yaml:"local"`
	}
)

// Read reads one file. An error names the file, the line and the field of
// everything that is wrong.
func Read(name string, data []byte) (*Scenario, error) {
	if len(data) > maxBytes {
		return nil, fmt.Errorf("%s: is larger than %d bytes", name, maxBytes)
	}
	doc, err := yamlfile.Load(data, yamlfile.Size{Values: maxBytes, Bytes: maxBytes, Depth: 32})
	if err := cmp.Or(err, doc.Rest); err != nil {
		return nil, fmt.Errorf("%s:%w", name, err)
	}
	if doc.Root == nil {
		return nil, fmt.Errorf("%s: must hold one scenario", name)
	}
	var f file
	if err := doc.Root.Load(&f, yaml.WithKnownFields(), yaml.WithUniqueKeys()); err != nil {
		return nil, placed(name, err)
	}
	c := &compiler{name: name, root: doc.Root, file: &f}
	s := c.scenario()
	s.Name = strings.TrimSuffix(path.Base(name), ".yaml")
	return s, errors.Join(c.problems...)
}

// placed puts file and line before what the YAML library says.
func placed(name string, err error) error {
	if at, ok := errors.AsType[*yaml.LoadError](err); ok {
		return fmt.Errorf("%s:%d:%d: %s", name, at.Mark.Line, at.Mark.Column, at.Message)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// find is the node at a path such as $.steps[3].join, or the nearest one above
// it, for the error's sake.
func find(n *yaml.Node, path string) *yaml.Node {
	for _, name := range strings.FieldsFunc(path, func(c rune) bool { return strings.ContainsRune("$.[]", c) }) {
		parent := n
		for i, child := range parent.Content {
			isItem := parent.Kind == yaml.SequenceNode && strconv.Itoa(i) == name
			isValue := parent.Kind == yaml.MappingNode && i%2 == 1 && parent.Content[i-1].Value == name
			if isItem || isValue {
				n = child
			}
		}
		if n == parent {
			break
		}
	}
	return n
}
