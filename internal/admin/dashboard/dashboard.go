// Package dashboard is internal machinery that serves the page that shows the cluster and its customers, and lets
// support staff help a customer. Its files are served as they are written. They use the admin API like any other
// client.
package dashboard

import (
	"cmp"
	"embed"
	"io/fs"
	"net/http"
	"strings"
)

//go:embed index.html dashboard.css *.js
var files embed.FS

// Has reports whether a path is that of the page, or of one of its files.
func Has(path string) bool {
	info, err := fs.Stat(files, name(path))
	return err == nil && !info.IsDir()
}

func name(path string) string { return cmp.Or(strings.TrimPrefix(path, "/"), "index.html") }

// Strangers choose the keys that the page shows. They never become markup: browsers with Trusted Types enforce that,
// and in other browsers the markup could not run. No other site may frame the page to steal a click.
const policy = "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'"

// Serve responds with the file of the request's path.
func Serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", policy)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-cache")
	http.ServeFileFS(w, r, files, name(r.URL.Path))
}
