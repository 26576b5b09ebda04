//go:build providers

package providers

import (
	"context"
	"net/http"

	"github.com/anthropics/anthropic-sdk-go"
	anthropicoption "github.com/anthropics/anthropic-sdk-go/option"
	"github.com/openai/openai-go/v3"
	openaioption "github.com/openai/openai-go/v3/option"
)

// A way is one way to call a model, together with the provider's answer. Each answer costs tokensPerCall.
type way struct {
	name                string
	contentType, answer string
	// call sets the response, as a program can ask its library to do. It closes no stream.
	call func(ctx context.Context, client *http.Client, url string, response **http.Response) (tokens int64, err error)
}

const tokensPerCall = 5000

var ways = []way{
	{
		name:        "OpenAI",
		contentType: "application/json",
		answer:      `{"choices":[{"message":{"role":"assistant","content":"Hi"}}],"usage":{"total_tokens":5000}}`,
		call: func(ctx context.Context, client *http.Client, url string, response **http.Response) (int64, error) {
			answer, err := chatOf(client, url).New(ctx, chatParams, openaioption.WithResponseInto(response))
			if err != nil {
				return 0, err
			}
			return answer.Usage.TotalTokens, nil
		},
	},
	{
		name:        "OpenAI streamed",
		contentType: "text/event-stream",
		answer: `data: {"choices":[{"delta":{"content":"Hi"}}]}

data: {"choices":[],"usage":{"total_tokens":5000}}

data: [DONE]

`,
		call: func(ctx context.Context, client *http.Client, url string, response **http.Response) (tokens int64, _ error) {
			stream := chatOf(client, url).NewStreaming(ctx, chatParams, openaioption.WithResponseInto(response))
			for stream.Next() {
				tokens += stream.Current().Usage.TotalTokens
			}
			return tokens, stream.Err()
		},
	},
	{
		name:        "Anthropic",
		contentType: "application/json",
		answer:      `{"type":"message","content":[{"type":"text","text":"Hi"}],"usage":{"input_tokens":4000,"output_tokens":1000}}`,
		call: func(ctx context.Context, client *http.Client, url string, response **http.Response) (int64, error) {
			answer, err := messagesOf(client, url).New(ctx, messageParams, anthropicoption.WithResponseInto(response))
			if err != nil {
				return 0, err
			}
			return answer.Usage.InputTokens + answer.Usage.OutputTokens, nil
		},
	},
	{
		name:        "Anthropic streamed",
		contentType: "text/event-stream",
		answer: `event: message_start
data: {"type":"message_start","message":{"type":"message","content":[],"usage":{"input_tokens":4000,"output_tokens":1}}}

event: message_delta
data: {"type":"message_delta","delta":{"stop_reason":"end_turn"},"usage":{"output_tokens":1000}}

event: message_stop
data: {"type":"message_stop"}

`,
		call: func(ctx context.Context, client *http.Client, url string, response **http.Response) (int64, error) {
			stream := messagesOf(client, url).NewStreaming(ctx, messageParams, anthropicoption.WithResponseInto(response))
			var answer anthropic.Message
			for stream.Next() {
				if err := answer.Accumulate(stream.Current()); err != nil {
					return 0, err
				}
			}
			return answer.Usage.InputTokens + answer.Usage.OutputTokens, stream.Err()
		},
	},
}

var chatParams = openai.ChatCompletionNewParams{
	Model:    "small",
	Messages: []openai.ChatCompletionMessageParamUnion{openai.UserMessage("Hello")},
}

func chatOf(client *http.Client, url string) *openai.ChatCompletionService {
	library := openai.NewClient(openaioption.WithHTTPClient(client), openaioption.WithBaseURL(url), openaioption.WithAPIKey("test"))
	return &library.Chat.Completions
}

var messageParams = anthropic.MessageNewParams{
	Model:     "small",
	MaxTokens: 1000,
	Messages:  []anthropic.MessageParam{anthropic.NewUserMessage(anthropic.NewTextBlock("Hello"))},
}

func messagesOf(client *http.Client, url string) *anthropic.MessageService {
	library := anthropic.NewClient(anthropicoption.WithHTTPClient(client), anthropicoption.WithBaseURL(url), anthropicoption.WithAPIKey("test"))
	return &library.Messages
}
