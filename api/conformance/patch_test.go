package conformance

func (c *checker) patchesAndDryRuns(n *node) {
	for _, path := range []string{"/v1/clients/patched", "/v1/accounts/patched"} {
		patch := admin("PATCH", path, `{"billing_day":3}`)
		c.expectText(n, 200, patch, `"created":true`)
		c.expect(n, 412, patch.with("If-Match", `"outdated"`))
	}
	c.expect(n, 200, admin("PUT", "/v1/dry-run/accounts%2Fpatched", `{"billing_day":4}`))
	c.expectText(n, 200, admin("PATCH", "/v1/dry-run/accounts%2Fpatched", `{"billing_day":4}`), `"dry_run":true`)
	c.expect(n, 200, admin("DELETE", "/v1/dry-run/accounts%2Fpatched", ""))

	warned := c.expect(n, 201, admin("PUT", "/v1/clients/198.18.0.0%2F15", `{"account":"missing"}`))
	if warned.header.Get("Ringlimit-Warning") == "" {
		c.t.Error("naming a missing account gives no warning")
	}
	c.expect(n, 409, admin("PATCH", "/v1/clients/198.18.0.1", `{"billing_day":3}`))
}
