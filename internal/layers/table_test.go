package layers

// module is the path of this repository's module.
const module = "github.com/ringlimit/ringlimit"

// root is what the table calls the package at the top of the repository.
const root = "."

// A layer says what one package, or all packages below one folder, may import
// of ours, and why no more.
type layer struct {
	imports []string // folders; a trailing /... covers what lies below
	why     string
}

// layers is the order of the packages. A folder that is missing here is an
// error: whoever adds a package decides where it stands.
var layers = map[string]layer{
	"limit": {nil,
		"the basic types and the algorithms, which everything else uses"},
	"membership": {nil,
		"the types of a cluster: a view does not depend on gossip"},
	"membership/bootstrap": {[]string{"internal/keptfile", "membership"},
		"pure functions of what a node knows; who asks the others does not matter to it"},
	"membership/gossip": {[]string{"internal/logonce", "membership", "membership/gossip/memnet"},
		"tells nodes about members; it does not know rings or counters"},
	"membership/gossip/memnet": {nil,
		"a network in memory for packets; it knows no members"},
	"rules": {[]string{"internal/address", "internal/textfile", "limit"},
		"rule files mean the same with and without a cluster"},
	"rules/live": {[]string{"internal/keptfile", "membership", "rules"},
		"how rules change and converge; who carries them between nodes does not matter to it"},
	"ring": {[]string{"limit", "membership"},
		"a pure function of members: no sockets, no counters"},
	"owner": {[]string{"internal/batch", "limit"},
		"decides for counters; to it a partition is an int, so that no ring can overrule its phases"},
	"owner/transfer": {[]string{"limit", "membership", "owner", "ring"},
		"a state machine without goroutines, clock or network, so that a seed replays it"},
	"owner/driver": {[]string{"internal/batch", "limit", "membership", "owner", "owner/transfer", "ring"},
		"locks, timers and waiting checks around the core; it sends through what it is given"},
	"owner/disk": {[]string{"limit", "owner"},
		"keeps counters on disk; it knows no other node"},
	"api/ringlimit/v1": {nil,
		"generated: what clients in every language speak"},
	"client": {[]string{"internal/batch", "internal/dataconn", "internal/wire", "limit"},
		"programs that ask a cluster get nothing of what one is made of"},
	"internal/batch": {[]string{"limit"},
		"calls that travel together; to whom does not matter to it"},
	"internal/dataconn": {[]string{"internal/socket"},
		"keeps streams open and carries their messages, whatever they say"},
	"internal/socket": {nil,
		"moves bytes; what they say does not matter to it"},
	"internal/tlsfile/testca": {nil,
		"makes certificates for tests; what reads them does not matter to it"},
	"internal/tlsfile": {[]string{"internal/textfile", "internal/tlsfile/testca"},
		"what files say; which server has them does not matter to it"},
	"internal/trust": {nil,
		"what comes from a secret; who asks whom does not matter to it"},
	"internal/wire": {[]string{"limit"},
		"what the public messages look like on the wire; it opens no stream"},
	"chaos/sim": {[]string{"limit", "membership", "membership/bootstrap", "owner", "owner/transfer", "ring"},
		"the real core in virtual time: whatever needs a socket cannot be simulated"},
	"chaos": {[]string{"chaos/fault", "chaos/judge", "chaos/play", "chaos/process", "chaos/report", "chaos/scenario"},
		"the top of the harness: arguments in, verdict out"},
	"chaos/play": {[]string{"chaos/attack", "chaos/cgroup", "chaos/cluster", "chaos/fault", "chaos/history", "chaos/holder", "chaos/judge", "chaos/keyspace", "chaos/load", "chaos/mounts", "chaos/names", "chaos/netns", "chaos/process", "chaos/scenario"},
		"the only place where faults, load and judge meet"},
	"chaos/attack": {nil,
		"what strangers do to a port, whoever listens on it"},
	"chaos/fault": {[]string{"chaos/process"},
		"edits the source on its way to the compiler; it imports none of it"},
	"chaos/cgroup": {nil,
		"bounds the memory of whatever runs"},
	"chaos/holder": {[]string{"chaos/process"},
		"namespaces are held by processes, whatever lives in them"},
	"chaos/mounts": {[]string{"chaos/holder", "chaos/process"},
		"files and disks for whatever runs"},
	"chaos/names": {nil,
		"answers questions for a name, whoever asks"},
	"chaos/cluster": {[]string{"chaos/attack", "chaos/cgroup", "chaos/history", "chaos/load", "chaos/mounts", "chaos/names", "chaos/process", "internal/tlsfile/testca"},
		"knows the program by its flags and ports only: the harness must not share its faults"},
	"chaos/report": {[]string{"chaos/history", "chaos/judge"},
		"draws what happened; it judges nothing"},
	"chaos/netns": {[]string{"chaos/cluster", "chaos/holder", "chaos/process", "chaos/scenario", "chaos/tap"},
		"networks to be cut; it knows no checks"},
	"chaos/tap": {nil,
		"a switch; what its frames are about does not matter to it"},
	"chaos/load": {[]string{"chaos/history", "chaos/keyspace"},
		"asks as a stranger would; see chaos/cluster"},
	"chaos/judge": {[]string{"chaos/history", "chaos/keyspace", "chaos/scenario"},
		"arithmetic on a history; it must not be able to ask a node"},
	"chaos/keyspace": {[]string{"chaos/scenario"},
		"names keys and writes their rules"},
	"chaos/history": {nil,
		"what happened, for whoever wants to know"},
	"chaos/scenario": {nil,
		"the nouns of a run, and how files say them"},
	"chaos/process": {nil,
		"starts and ends programs; what they are does not matter to it"},
	"forward": {[]string{"internal/batch", "limit", "membership", "owner", "owner/transfer", "ring"},
		"policy without sockets, so that tests can drive it step by step"},
	"forward/peerrpc": {[]string{"forward", "forward/peerrpc/transferrpc", "forward/peerrpc/peerpb", "forward/peerrpc/rulesrpc", "internal/batch", "internal/dataconn", "internal/logonce", "limit", "membership", "membership/bootstrap", "owner", "owner/transfer", "rules/live"},
		"carries checks, counters and rules between nodes; it is told about the ring, it does not look"},
	"forward/peerrpc/rulesrpc": {[]string{"forward/peerrpc/peerpb", "rules", "rules/live"},
		"an exchange between two nodes, whichever they are"},
	"forward/peerrpc/transferrpc": {[]string{"forward/peerrpc/peerpb", "limit", "membership", "owner", "owner/transfer"},
		"carries the messages of the core, whatever they say"},
	"forward/peerrpc/peerpb": {nil,
		"generated: the frame on the wire"},
	"front": {[]string{"internal/address", "limit"},
		"the servers use verdicts, and do not know how a cluster decides"},
	"front/access": {[]string{"front", "internal/textfile"},
		"who may call; what is called does not matter to it"},
	"front/internal/checks": {[]string{"front", "limit"},
		"batches are decided alike over HTTP and gRPC"},
	"front/httpfront": {[]string{"front", "front/access", "front/internal/checks", "internal/address", "internal/textfile", "limit"},
		"the servers use verdicts, and do not know how a cluster decides"},
	"front/grpcfront": {[]string{"api/ringlimit/v1", "front", "front/access", "front/internal/checks", "internal/dataconn", "internal/wire", "limit"},
		"the servers use verdicts, and do not know how a cluster decides"},
	"front/adminfront": {[]string{"front", "internal/address", "internal/textfile", "limit"},
		"shows what its interfaces return; it does not know the node"},
	root: {[]string{"forward", "front/httpfront", "internal/node", "internal/trust", "limit", "membership", "membership/gossip", "rules", "rules/live"},
		"what programs import: it documents a node, reads its configuration, and does nothing else"},
	"internal/metrics": {[]string{"forward", "front/httpfront", "limit", "membership", "owner", "owner/driver"},
		"counts what a node does; it reads the node through what it is given"},
	"internal/node": {[]string{"forward/...", "front", "front/httpfront", "internal/buildinfo", "internal/listen", "internal/metrics", "internal/trust", "limit", "membership/...", "owner/...", "ring", "rules", "rules/live"},
		"the only assembler; the root and the command stand above it"},
	"cmd/ringlimit": {[]string{root, "examples", "forward/...", "front/...", "internal/address", "internal/buildinfo", "internal/listen", "internal/textfile", "internal/tlsfile", "internal/tlsfile/testca", "internal/trust", "limit", "membership/...", "owner/...", "ring", "rules"},
		"the top: files, flags, environment, listeners, signals"},
	"examples": {nil,
		"files to read, not code to build on"},
	"examples/gateways": {nil,
		"files to copy, not code to build on"},
	"internal/address": {nil,
		"all packages parse addresses alike"},
	"internal/buildinfo": {nil,
		"reads what the compiler has noted"},
	"internal/keptfile": {nil,
		"keeps bytes; what they say does not matter to it"},
	"internal/logonce": {nil,
		"remembers lines, whatever they say"},
	"internal/listen": {nil,
		"any listener can log why it accepts no connections"},
	"internal/textfile": {nil,
		"all packages decode text files alike"},
	"internal/bubble": {nil,
		"virtual time for the tests of all packages"},
	"internal/layers": {nil,
		"the judge stands apart"},
}

// dependencies lists who may import what is neither ours nor the standard
// library's. A module that is missing here is an error.
var dependencies = map[string]layer{
	"github.com/hashicorp/memberlist": {[]string{"membership/gossip", "membership/gossip/memnet"},
		"its callbacks run under its lock: only one package has to deal with that"},
	"github.com/buraksezer/consistent": {[]string{"ring"},
		"it panics on bad parameters: one package checks them"},
	"github.com/cespare/xxhash/v2": {[]string{"ring"},
		"the hash of placements"},
	"github.com/zeebo/xxh3": {[]string{"owner"},
		"the 128-bit hash of counters"},
	"google.golang.org/genproto/googleapis/rpc": {[]string{"front/grpcfront", "front/httpfront"},
		"what a status says of the fields that are wrong, and of when to come back"},
	"google.golang.org/grpc": {[]string{"api/ringlimit/v1", "client", "forward/peerrpc", "forward/peerrpc/peerpb", "forward/peerrpc/rulesrpc", "forward/peerrpc/transferrpc", "front/grpcfront", "internal/dataconn", "internal/socket", "internal/wire"},
		"policy and HTTP servers stay testable without a network"},
	"google.golang.org/protobuf": {[]string{"api/ringlimit/v1", "forward/peerrpc", "forward/peerrpc/transferrpc", "forward/peerrpc/peerpb", "front/httpfront"},
		"the frames between nodes, what clients send, and the status of a refused call"},
	"golang.org/x/sys": {[]string{"owner/driver", "internal/dataconn", "chaos/netns", "chaos/tap"},
		"whether the machine has slept; when a connection is given up; which network a thread is in"},
	"golang.org/x/net": {[]string{"chaos/names"},
		"the messages of name servers"},
	"golang.org/x/text": {[]string{"internal/textfile"},
		"encodings are read in one place"},
	"github.com/goccy/go-yaml": {[]string{"rules", "cmd/ringlimit", "chaos/scenario"},
		"files are read at three places: the rules, the settings, the scenarios"},
	"github.com/go-json-experiment/json": {[]string{"rules", "front/..."},
		"strict JSON bodies"},
	"github.com/prometheus/client_golang": {[]string{root, "internal/metrics", "internal/node", "cmd/ringlimit"},
		"the packages below report through interfaces"},
	"github.com/spf13/cobra":        {[]string{"cmd/ringlimit", "chaos"}, "flags belong to the commands"},
	"github.com/spf13/pflag":        {[]string{"cmd/ringlimit"}, "flags belong to the command"},
	"github.com/dustin/go-humanize": {[]string{"cmd/ringlimit", "chaos/scenario"}, "sizes for people belong to commands and files"},
	"github.com/KimMachineGun/automemlimit": {[]string{"cmd/ringlimit"},
		"one process, one limit: the command's to set, not a library's"},
	"github.com/HdrHistogram/hdrhistogram-go": {[]string{"chaos/judge", "chaos/report"},
		"percentiles of latencies"},
	"github.com/schollz/progressbar/v3": {[]string{"chaos"}, "shows a run's progress on a terminal"},
	"golang.org/x/sync":                 {[]string{"cmd/ringlimit"}, "errgroup runs the servers of a command"},
}

// testImports lists what the tests of a folder may import besides what its code
// may.
var testImports = map[string]layer{
	"membership/gossip": {[]string{"owner/transfer"},
		"no death may be declared before the node itself has stopped deciding"},
	"internal/node": {[]string{"api/ringlimit/v1", "client", "front/grpcfront", "internal/batch"},
		"its tests ask its servers as clients do"},
	"forward/peerrpc": {[]string{"ring", "rules"},
		"its tests put a router on real streams, which needs a ring, and have nodes with rules"},
	"cmd/ringlimit": {[]string{"client"},
		"its tests call the gRPC server like a program"},
	"examples/gateways": {[]string{"chaos/cluster", "chaos/history", "chaos/process"},
		"its tests run real gateways in front of real nodes"},
	"internal/trust": {[]string{"internal/tlsfile/testca"},
		"its tests need an authority"},
	"internal/wire": {[]string{"api/ringlimit/v1"},
		"what it writes the generated code must read"},
	"client": {[]string{"api/ringlimit/v1", "front/..."},
		"its tests call real servers, and check that it is a valid Checker for them"},
	"chaos/load": {[]string{"chaos/scenario"},
		"a keyspace is made of a scenario's classes"},
	"chaos/judge": {[]string{"limit"},
		"what it lets an algorithm admit is held against the algorithm"},
	"chaos/keyspace": {[]string{"limit", "rules"},
		"the rules that it writes are read as the program reads them"},
}

// testOnly lists our packages that only tests may import.
var testOnly = []string{"internal/bubble", "membership/gossip/memnet"}

// everyTest lists our packages that the tests of all folders may import.
var everyTest = []string{"internal/bubble"}

// testDependencies may be imported by every test, as may dependencies above, and
// by nothing else.
var testDependencies = []string{
	"github.com/anishathalye/porcupine",
	"github.com/dunglas/httpsfv",
	"github.com/hashicorp/go-msgpack/v2",
	"github.com/rogpeppe/go-internal",
	"go.uber.org/goleak",
	"golang.org/x/time",
	"pgregory.net/rapid",
}

// standardOnly lists folders that import nothing but the standard library, even
// if a line above would let them.
var standardOnly = map[string]string{
	"limit":      "programs that embed an algorithm get no dependencies with it",
	"membership": "the types of a cluster; see limit",
	"examples":   "files to read",
}

// environment lists who may read environment variables. A library that does
// changes its behaviour behind its caller's back.
var environment = []string{"cmd/..."}
