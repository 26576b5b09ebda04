// This program is the baseline for measuring how much package limiter adds to a binary.
package main

import (
	"log"
	"net/http"
)

func main() {
	log.Print(http.ListenAndServe("127.0.0.1:8080", http.NotFoundHandler()))
}
