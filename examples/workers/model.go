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

const maxTokens = 50 // of an answer

// A model has an API like OpenAI's.
type model struct {
	url     string
	limits  *limiter.Group
	limited *http.Client // waits for the limits
}

func newModel(rl *limiter.Limiter, url string) *model {
	limits := modelLimits(rl)
	limited := &http.Client{Transport: limits.Transport(nil)}
	return &model{url: url, limits: limits, limited: limited}
}

func modelLimits(rl *limiter.Limiter) *limiter.Group {
	shared := limiter.Namespace("assistant")
	oneKey := limiter.By(func(*http.Request) string { return "model" })
	return rl.Group(
		rl.Policy("slots", 4, limiter.AtOnce, shared, oneKey),
		rl.Policy("tokens", 90_000, time.Minute, limiter.Estimate(1000), shared, oneKey),
		rl.Policy("requests", 500, time.Minute, limiter.Algorithm(limit.LeakyBucket), shared, oneKey),
	)
}

func (m *model) ask(ctx context.Context, prompt string) (string, error) {
	hold, err := m.limits.Acquire(ctx, "model", int64(len(prompt)/4+maxTokens))
	if err != nil {
		return "", err
	}
	defer hold.Settle(limit.AsHeld) // only the first Settle has an effect
	answer, err := m.complete(ctx, http.DefaultClient, prompt)
	if err != nil {
		return "", err
	}
	hold.Settle(answer.tokens)
	return answer.text, nil
}

func (m *model) askThroughTransport(ctx context.Context, prompt string) (string, error) {
	ctx, spent := limiter.WithSpent(ctx)
	answer, err := m.complete(ctx, m.limited, prompt)
	if err != nil {
		return "", err
	}
	spent(answer.tokens)
	return answer.text, nil
}

type completion struct {
	text   string
	tokens int64
}

// complete stands for a provider's library. Like those, it repeats a request that has got status 429, and hides the response.
func (m *model) complete(ctx context.Context, client *http.Client, prompt string) (answer completion, err error) {
	const attempts = 3
	for range attempts {
		answer, err = m.completeOnce(ctx, client, prompt)
		if !errors.Is(err, errBusy) || client != m.limited { // only the transport counts further attempts
			break
		}
	}
	return answer, err
}

var errBusy = errors.New("the model has answered with status 429")

func (m *model) completeOnce(ctx context.Context, client *http.Client, prompt string) (completion, error) {
	response, err := m.post(ctx, client, prompt)
	if err != nil {
		return completion{}, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusTooManyRequests {
		return completion{}, errBusy
	}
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
