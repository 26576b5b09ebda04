# Short names for the usual commands. docs/internals/ci.md describes the checks.

.PHONY: help build test lint generate ci

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "make %-9s %s\n", $$1, $$2 }' Makefile

build: ## Build the command as bin/ringlimit
	go build -o bin/ringlimit ./cmd/ringlimit

test: ## Run the tests of the main module
	go test ./...

lint: ## Check the formatting and run the linters
	.ci/run --keep-going format scripts lint

generate: ## Regenerate the protobuf code, the Kubernetes manifest and the reference pages
	.ci/generate
	go test ./cmd/ringlimit ./internal/envoy -run TestManualPage -update

ci: ## Run the checks that every change has to pass
	.ci/run
