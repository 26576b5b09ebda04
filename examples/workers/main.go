// Command workers sends each of its arguments to a model as a prompt. All its processes together stay within the model's
// limits on requests per minute, tokens per minute and calls at once. See docs/workers.md.
//
//	RINGLIMIT_SERVERS=127.0.0.1 go run ./examples/workers --model http://127.0.0.1:8000 'Hello' 'Tell me a joke'
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

func main() {
	usesTransport := flag.Bool("transport", false, "wait in the HTTP client's transport")
	url := flag.String("model", "http://127.0.0.1:8000", "the `URL` of the model's API")
	flag.Parse()
	if err := run(context.Background(), *url, *usesTransport, flag.Args()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, url string, usesTransport bool, prompts []string) error {
	rl, err := limiter.Open(ctx)
	if err != nil {
		return err
	}
	m := newModel(rl, url)
	ask := m.ask
	if usesTransport {
		ask = m.askThroughTransport
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	errs := make([]error, len(prompts))
	var calls sync.WaitGroup
	for i, prompt := range prompts {
		calls.Go(func() {
			var text string
			text, errs[i] = ask(ctx, prompt)
			if errs[i] == nil {
				fmt.Println(text)
			}
		})
	}
	calls.Wait()
	return errors.Join(errors.Join(errs...), rl.Close())
}
