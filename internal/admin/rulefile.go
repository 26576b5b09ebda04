package admin

import (
	"errors"
	"io"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/advice/consequence"
	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// A POST to ApplyPath has a rule file in JSON, and gets a [rulebook.Applied]. DryRunApplyPath is the same, but changes
// nothing.
const (
	ApplyPath       = "/v1/apply"
	DryRunApplyPath = DryRunPrefix + "apply"
)

// A POST to DiffPath has a rule file in JSON, and gets a [Diff].
const DiffPath = "/v1/diff"

// Diff has the changes from the active rules to those of a file.
type Diff struct {
	Changes []diff.Change `json:"changes"`
}

// maxReadersFile bounds the rule file of a caller without the role full. Compiling a file takes several times its size
// in memory.
const maxReadersFile = 64 << 20

// readRuleFile compiles the rule file in the body of a request.
func (s *server) readRuleFile(w http.ResponseWriter, r *http.Request) (*rules.Set, error) {
	maxBytes := int64(maxReadersFile)
	if s.guard.identify(r).role == access.RoleFull {
		maxBytes = rules.MaxSourceBytes
	}
	r.Body = io.NopCloser(upload{r.Context(), r.Body, http.NewResponseController(w)})
	body, err := readBody(w, r, maxBytes)
	if err != nil {
		return nil, err
	}
	file, err := rules.ParseToStore("body", body, upgrade.Measure)
	if bad, isBad := errors.AsType[*rules.Error](err); isBad {
		return nil, badRules(bad)
	}
	return file, err
}

func (s *server) compareFile(w http.ResponseWriter, r *http.Request) error {
	file, err := s.readRuleFile(w, r)
	if err != nil {
		return err
	}
	return s.answer(w, func(n *node.Node) (any, error) { return Diff{n.Compare(file)}, nil })
}

func (s *server) applyFile(w http.ResponseWriter, r *http.Request) error {
	p := live.Precondition{DryRun: true} // a local caller may try a file without a token, and so without being an author
	if r.URL.Path == ApplyPath {
		var err error
		if p, err = s.readUnconditional(r); err != nil {
			return s.logIfRejected(r, err)
		}
	}
	file, err := s.readRuleFile(w, r)
	if err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	written, err := s.Editor.putFile(n, file, p)
	if err != nil {
		return s.Editor.problemOf(n, rules.EntityName{Kind: "file"}, err)
	}
	Confirmation(written.Confirmation).setHeaders(w.Header())
	return writePrivate(w, written.Applied)
}

// putFile writes and logs a rule file, or tries it.
func (e *Editor) putFile(n *node.Node, file *rules.Set, p live.Precondition) (rulebook.WrittenFile, error) {
	written, err := e.writeFile(n, file, p)
	written.AddConsequences()
	consequence.LogWarnings(e.log, p.Author, n.Rules().Keys().Hiding.LoggedTexts(written.StoredWarnings))
	return written, err
}

// writeFile is the part of putFile that other writes have to wait for.
func (e *Editor) writeFile(n *node.Node, file *rules.Set, p live.Precondition) (rulebook.WrittenFile, error) {
	if p.DryRun {
		return n.PutFile(file, p)
	}
	if !e.lock(p.Abandoned) {
		return rulebook.WrittenFile{}, live.ErrAbandoned
	}
	defer e.unlock()
	written, err := n.PutFile(file, p)
	diff.LogChanges(e.audit, p.Author, diff.ForLog(n.Rules().Keys(), written.Changes))
	return written, err
}
