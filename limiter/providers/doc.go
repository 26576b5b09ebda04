// Package providers tests the transport of package limiter with the Go libraries of OpenAI and Anthropic. The libraries take long
// to compile, so the tests need a build tag:
//
//	go test -C limiter/providers -tags providers ./...
package providers
