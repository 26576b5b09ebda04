package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/limiter"
)

// docs/workers.md quotes this file.

const (
	maxTokens = 50 // of an answer
	attempts  = 3
)

var errBusy = errors.New("the model has answered with status 429")

// A model has an API like OpenAI's.
type model struct {
	url                     string
	slots, tokens, requests *limiter.Policy
	limited                 *http.Client // waits for all three policies
}

func newModel(rl *limiter.Limiter, url string) *model {
	oneKey := limiter.By(func(*http.Request) string { return "model" })
	slots := rl.Policy("slots", 4, limiter.AtOnce, oneKey)
	tokens := rl.Policy("tokens", 90_000, time.Minute, limiter.Estimate(1000), oneKey)
	requests := rl.Policy("requests", 500, time.Minute, limiter.Algorithm(limit.LeakyBucket), oneKey)

	limited := &http.Client{Transport: slots.Transport(tokens.Transport(requests.Transport(nil)))}
	return &model{url: url, slots: slots, tokens: tokens, requests: requests, limited: limited}
}

func (m *model) ask(ctx context.Context, prompt string) (string, error) {
	slot, err := m.slots.Acquire(ctx, "model")
	if err != nil {
		return "", err
	}
	defer slot.Settle(limit.AsHeld)

	tokens, err := m.tokens.AcquireN(ctx, "model", int64(len(prompt)/4+maxTokens))
	if err != nil {
		return "", err
	}
	defer tokens.Settle(limit.AsHeld) // only the first Settle has an effect

	if err := m.requests.Wait(ctx, "model"); err != nil {
		tokens.Settle(0)
		return "", err
	}
	answer, err := m.complete(ctx, prompt)
	if err != nil {
		return "", err
	}
	tokens.Settle(answer.tokens)
	return answer.text, nil
}

func (m *model) askThroughTransport(ctx context.Context, prompt string) (text string, err error) {
	for range attempts {
		text, err = m.askOnce(ctx, prompt) // waits for the end of any Retry-After
		if !errors.Is(err, errBusy) {
			break
		}
	}
	return text, err
}

func (m *model) askOnce(ctx context.Context, prompt string) (string, error) {
	response, err := m.post(ctx, m.limited, prompt)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() // frees the slot, and settles the tokens
	if response.StatusCode == http.StatusTooManyRequests {
		limiter.Spent(response, 0)
		return "", errBusy
	}
	answer, err := readAnswer(response)
	if err != nil {
		return "", err
	}
	limiter.Spent(response, answer.tokens)
	return answer.text, nil
}

type completion struct {
	text   string
	tokens int64
}

// complete calls the model without any limit.
func (m *model) complete(ctx context.Context, prompt string) (completion, error) {
	response, err := m.post(ctx, http.DefaultClient, prompt)
	if err != nil {
		return completion{}, err
	}
	defer response.Body.Close()
	return readAnswer(response)
}

func (m *model) post(ctx context.Context, client *http.Client, prompt string) (*http.Response, error) {
	messages := []map[string]string{{"role": "user", "content": prompt}}
	body, err := json.Marshal(map[string]any{"model": "small", "max_tokens": maxTokens, "messages": messages})
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, m.url+"/v1/chat/completions", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	return client.Do(request)
}

func readAnswer(response *http.Response) (completion, error) {
	if response.StatusCode != http.StatusOK {
		return completion{}, fmt.Errorf("the model has answered with status %d", response.StatusCode)
	}
	var body struct {
		Choices []struct{ Message struct{ Content string } }
		Usage   struct {
			TotalTokens int64 `json:"total_tokens"`
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil {
		return completion{}, err
	}
	if len(body.Choices) == 0 {
		return completion{}, errors.New("the model's answer has no text")
	}
	return completion{text: body.Choices[0].Message.Content, tokens: body.Usage.TotalTokens}, nil
}
