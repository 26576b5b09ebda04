package admin

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
)

// BanPreviewPath answers a [BanRequest] with a [BanPreview]. It changes nothing, but takes a POST, because a key in a
// URL would end up in access logs.
const BanPreviewPath = "/v1/preview/blocked"

// PublishedListsHeader is in the response to the deletion of an entry of blocked if published lists still ban it. It
// has their names, percent-encoded and separated by commas.
const PublishedListsHeader = "Ringlimit-Published-Lists"

// The actions of a [BanRequest].
const (
	BlockAction   = "block"
	UnblockAction = "unblock"
)

// The sources of a [Ban].
const (
	ManualBan   = "manual"
	ListBan     = "list"
	RuleFileBan = "rule_file"
)

// A Ban is one source's reason to deny the requests that match an entry of blocked.
type Ban struct {
	Entry  string    `json:"entry"` // such as "ip=192.0.2.0/24"
	Source string    `json:"source"`
	Reason string    `json:"reason,omitempty"` // of a ListBan, it is the name of the list
	Until  time.Time `json:"until,omitzero"`
}

// BanRequest is a change of one entry of blocked.
type BanRequest struct {
	Action string `json:"action"`
	Entry  string `json:"entry"`
	Until  string `json:"until,omitempty"` // as in the body of a PUT
}

// BanPreview describes a change in sentences for people.
type BanPreview struct {
	Possible bool     `json:"possible"` // false if there is no ban that a DELETE would end
	Effects  []string `json:"effects"`
	Warnings []string `json:"warnings"`
	Bans     []Ban    `json:"bans"` // now, including those of a network or account that covers the entry
}

func (s *server) previewBan(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		refuseMethod(w, http.MethodPost)
		return
	}
	body, err := s.answerBanRequest(w, r)
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store") // it may have a client's key
	writeJSON(w, body)
}

func (s *server) answerBanRequest(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	body, err := readBody(w, r, maxBody)
	if err != nil {
		return nil, err
	}
	var asked BanRequest
	if json.Unmarshal(body, &asked, json.RejectUnknownMembers(true)) != nil {
		return nil, &limit.InputError{Field: "body", Problem: `must be a JSON object like {"action":"block","entry":"client=alice"}; it may also have until`}
	}
	if asked.Action != BlockAction && asked.Action != UnblockAction {
		return nil, front.NewProblem(http.StatusBadRequest, "action", "action: must be block or unblock")
	}
	preview, err := s.Rules.PreviewBan(asked)
	if err != nil {
		return nil, err
	}
	return json.Marshal(preview)
}

// reportBans sets the headers that say which bans a deletion has left.
func reportBans(h http.Header, bans []Ban) {
	var lists []string
	for _, ban := range bans {
		switch {
		case ban.Source == ListBan:
			lists = append(lists, url.PathEscape(ban.Reason))
		case ban.Source != RuleFileBan:
		case ban.Until.IsZero():
			h.Set(RuleFileUntilHeader, Forever)
		default:
			h.Set(RuleFileUntilHeader, ban.Until.Format(time.RFC3339))
		}
	}
	if len(lists) > 0 {
		h.Set(PublishedListsHeader, strings.Join(lists, ","))
	}
}
