package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// standIn answers as the common chat APIs do: an event for each token, 50 a second, and then one with the usage. It
// says max_tokens words, and takes four bytes of the prompt for a token.
func standIn(w http.ResponseWriter, r *http.Request) {
	var call struct {
		Messages  []struct{ Content string }
		MaxTokens uint32 `json:"max_tokens"`
	}
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
		http.Error(w, "the body is no chat request: "+err.Error(), http.StatusBadRequest)
		return
	}
	prompt, completion := 0, int(cmp.Or(call.MaxTokens, 20))
	for _, m := range call.Messages {
		prompt += len(m.Content) / 4
	}
	w.Header().Set("Content-Type", "text/event-stream")
	words := strings.Fields("what is held is not charged")
	for i := range completion {
		fmt.Fprintf(w, `data: {"choices":[{"delta":{"content":"%s "}}]}`+"\n\n", words[i%len(words)])
		if http.NewResponseController(w).Flush() != nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
	fmt.Fprintf(w, `data: {"choices":[],"usage":{"prompt_tokens":%d,"completion_tokens":%d,"total_tokens":%d}}`+"\n\n", prompt, completion, prompt+completion)
	fmt.Fprint(w, "data: [DONE]\n\n")
}
