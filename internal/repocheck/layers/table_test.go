package layers

// module is the path of this repository's module.
const module = "github.com/ringlimit/ringlimit"

// root is what the lists call the package at the top of the repository.
const root = "."

// A ban forbids the code of some folders to import some of our packages. In both lists, a trailing /... covers what
// lies below a folder.
type ban struct {
	folders, imports []string
	why              string
}

// checkPath lists the folders that decide a check.
var checkPath = []string{"internal/engine", "internal/rules", "internal/rules/match", "internal/customer/...", "internal/counter",
	"internal/bans/...", "internal/raises", "forward", "forward/fallback/...", "owner/..."}

// bans lists the imports that the diagram in docs/architecture.md would allow, but the design does not.
var bans = []ban{
	{[]string{"limit"}, []string{"internal/..."},
		"programs and all our packages share these types"},
	{[]string{"ring", "membership/..."}, []string{"owner/...", "internal/algorithm", "internal/rules/...", "internal/rulestore/...", "internal/lease/..."},
		"members and placements know no counters"},
	{[]string{"owner", "owner/disk", "forward/peerrpc"}, []string{"ring"},
		"they keep or carry counters, wherever the ring places them"},
	{[]string{"internal/rules/...", "internal/bans/...", "internal/raises"}, []string{"internal/rulestore/...", "membership/...", "owner/..."},
		"rules turn a request into limits without a cluster"},
	{[]string{"internal/rules/match"}, []string{"internal/bans/..."},
		"limits apply whether or not a customer is banned"},
	{checkPath, []string{"internal/advice/...", "internal/upgrade"},
		"explaining, comparing, previewing and old formats are off the path of a check"},
	{[]string{"internal/engine"}, []string{"internal/usage", "internal/wait/..."},
		"the engine can be read without the features that build on it"},
	{[]string{"front/...", "client", "internal/front/..."}, []string{"forward/...", "owner/...", "ring"},
		"servers and clients ask a node, and know no owners"},
}

// A dependency says which folders may import a module, and why no others.
type dependency struct {
	folders []string
	why     string
}

// dependencies lists who may import what is neither ours nor the standard
// library's. A module that is missing here is an error.
var dependencies = map[string]dependency{
	"github.com/hashicorp/memberlist": {[]string{"membership/gossip", "membership/gossip/memnet"},
		"its callbacks run under its lock: only one package has to deal with that"},
	"go.uber.org/goleak": {[]string{"internal/testkit/leakcheck"},
		"only tests import that package"},
	"github.com/hashicorp/go-msgpack/v2": {[]string{"membership/gossip"},
		"reads the header of memberlist's state as memberlist does"},
	"github.com/buraksezer/consistent": {[]string{"ring"},
		"it panics on bad parameters: one package checks them"},
	"github.com/cespare/xxhash/v2": {[]string{"ring", "internal/observe/watch", "internal/usage/search"},
		"the hash of placements, and of clients in sketches and tables"},
	"github.com/apache/datasketches-go": {[]string{"internal/plan", "internal/observe/watch"},
		"heavy hitters, and how many clients there are"},
	"go.opentelemetry.io": {[]string{root, "internal/engine", "internal/node", "internal/envoy", "internal/server/tracing"},
		"a node needs its API only; the server sets up the export"},
	"github.com/coreos/go-systemd/v22": {[]string{"cmd/ringlimit"},
		"one process, one supervisor"},
	"github.com/gaissmai/bart": {[]string{"internal/bans/lists"},
		"finds the networks of blocked and exempt that contain an address"},
	"github.com/zeebo/xxh3": {[]string{"internal/plan", "owner"},
		"the 128-bit hash of counters"},
	"google.golang.org/genproto/googleapis/rpc": {[]string{"internal/front/grpcfront", "front/httpfront"},
		"what a status says of the fields that are wrong, and of when to come back"},
	"google.golang.org/grpc": {[]string{"cmd/ringlimit", "api/ringlimit/v1", "chaos/overload", "client", "internal/server/tracing", "internal/region", "forward/peerrpc", "internal/lease/leaserpc", "forward/peerrpc/peerpb", "forward/peerrpc/rulesrpc", "forward/peerrpc/transferrpc", "internal/envoy/envoyfront", "internal/front/grpcfront", "front/grpclimit", "limiter", "examples/grpcservice", "internal/transport/dataconn", "internal/transport/grpcguard", "internal/envoy/replicas", "internal/transport/socket", "internal/transport/wire", "internal/envoy/xds", "internal/remote"},
		"policy and HTTP servers stay testable without a network"},
	"google.golang.org/protobuf": {[]string{"limiter", "promlimit", "internal/observe/meter", "api/ringlimit/v1", "forward/peerrpc", "forward/peerrpc/rulesrpc", "forward/peerrpc/transferrpc", "forward/peerrpc/peerpb", "internal/envoy/envoyfront", "front/httpfront", "internal/transport/grpcguard", "internal/transport/wire", "internal/region", "internal/envoy/replicas", "internal/envoy/xds"},
		"the frames between nodes, what clients send, and the status of a refused call"},
	"golang.org/x/sys": {[]string{"internal/files/wholefile", "internal/transport/errno", "owner/disk", "internal/transport/dataconn", "internal/transport/fastpath", "internal/transport/socket", "chaos/netns", "chaos/tap"},
		"when a connection is given up; the timers of the kernel; whether a client has hung up; which network a thread is in; the errors and locks of Windows"},
	"golang.org/x/net": {[]string{"chaos/names", "internal/transport/fastpath"},
		"the messages of name servers; which headers net/http accepts"},
	"github.com/valyala/fasthttp": {[]string{"internal/transport/fastpath"},
		"handlers are written for net/http, and one package adapts them"},
	"golang.org/x/text": {[]string{"internal/plan/accesslog", "internal/files/textfile"},
		"encodings are read in one place"},
	"go.yaml.in/yaml/v4": {[]string{"internal/files/yamlfile", "internal/rules/document", "internal/envoy/stats", "chaos/scenario"},
		"package yamlfile loads all YAML, and the others read its nodes"},
	"github.com/envoyproxy/go-control-plane": {[]string{"chaos/overload", "internal/envoy/envoyfront", "internal/envoy/xds"},
		"it is large: programs that embed a node do without"},
	"github.com/prometheus/statsd_exporter": {[]string{"internal/envoy/stats"},
		"reads the mappings that users of Envoy's service have"},
	"github.com/go-json-experiment/json": {[]string{"internal/rulestore/entrypatch", "internal/front/limitjson", "internal/rules/document", "front/...", "internal/envoy/envoyfront", "internal/admin", "internal/admin/apiclient", "cmd/ringlimit", "internal/front/fronttest", "internal/front/httpapi", "internal/front/respond"},
		"strict JSON bodies, and fast streams of them"},
	"github.com/prometheus/client_golang": {[]string{"promlimit", "chaos/service", "internal/envoy/stats", "internal/server", "internal/envoy"},
		"it imports expvar, which shows the command line on the default mux: programs that embed a node do without"},
	"github.com/prometheus/client_model": {[]string{root, "promlimit", "internal/observe/meter"},
		"the metrics that a registry has gathered"},
	"github.com/prometheus/common": {[]string{"internal/observe/meter", "internal/testkit/promtext"},
		"encodes and reads the metrics"},
	"github.com/prometheus/procfs": {[]string{"chaos/cluster"},
		"the peak memory of a node"},
	"github.com/miekg/dns": {[]string{"internal/transport/joinname"},
		"reads the search domains; memberlist needs it anyway"},
	"github.com/dropmorepackets/haproxy-go": {[]string{"internal/front/spoefront"},
		"the values of HAProxy's protocol"},
	"github.com/spf13/cobra":        {[]string{"cmd/ringlimit", "chaos"}, "flags belong to the commands"},
	"github.com/spf13/pflag":        {[]string{"cmd/ringlimit", "internal/server/settings"}, "flags belong to the command, and every setting is a flag"},
	"github.com/dustin/go-humanize": {[]string{"internal/advice/consequence", "cmd/ringlimit", "internal/server/rulefile", "internal/server/settings", "chaos/scenario", "internal/admin"}, "sizes and plurals for people belong to commands, files and the admin API"},
	"github.com/KimMachineGun/automemlimit": {[]string{"cmd/ringlimit", "internal/node/budget"},
		"only the command sets the limit of the process; an embedded node reads it"},
	"github.com/HdrHistogram/hdrhistogram-go": {[]string{"chaos/judge", "chaos/report"},
		"percentiles of latencies"},
	"github.com/schollz/progressbar/v3": {[]string{"chaos", "cmd/ringlimit"}, "shows a run's progress on a terminal"},
	"golang.org/x/sync":                 {[]string{"internal/server", "internal/server/dev", "internal/front/spoefront", "internal/plan/accesslog"}, "errgroup runs the servers of a command, and the readers of a log; a semaphore bounds the memory of frames"},
	"github.com/klauspost/compress":     {[]string{"internal/plan/accesslog", "internal/plan/spool"}, "logs in gzip and zstd, and what is sorted on disk"},
	"github.com/realclientip":           {[]string{"internal/plan"}, "lists the addresses of Cloudflare's proxies"},
	"github.com/itchyny/timefmt-go":     {[]string{"internal/plan/accesslog"}, "parses timestamps in the strftime formats of servers"},
	"github.com/tidwall/gjson":          {[]string{"internal/plan/accesslog"}, "a few fields of many JSON lines, without an allocation"},
}

// testOnly lists our packages that only tests may import.
var testOnly = []string{"internal/front/fronttest", "internal/rules/rulestest", "internal/testkit/bubble", "internal/testkit/hosttest", "internal/testkit/leakcheck", "internal/testkit/longtest", "internal/server/servertest", "internal/testkit/simkit", "membership/gossip/memnet"}

// testDependencies may be imported by every test, as may dependencies above, and
// by nothing else.
var testDependencies = []string{
	"github.com/anishathalye/porcupine",
	"github.com/dunglas/httpsfv",
	"github.com/hashicorp/go-msgpack/v2",
	"github.com/rogpeppe/go-internal",
	"github.com/yuin/goldmark",
	"go.uber.org/goleak",
	"golang.org/x/time",
	"pgregory.net/rapid",
}

// standardOnly lists folders that import nothing but the standard library, even
// if a line above would let them.
var standardOnly = map[string]string{
	"limit":              "programs get no dependencies with the types",
	"internal/algorithm": "its results must not change with a library",
	"membership":         "the types of a cluster; see limit",
	"examples":           "files to read",

	"internal/duration":         "the algorithms import it",
	"internal/duration/suspend": "the algorithms import it",
}

// environment lists who may read environment variables. A library that does
// changes its behaviour behind its caller's back. limiter.Open is the exception,
// because reading them is what its caller asks for.
var environment = []string{"cmd/...", "limiter"}
