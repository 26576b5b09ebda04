import assert from "node:assert/strict";
import { test } from "node:test";
import { routeOf } from "../src/middleware/route.js";

const routing = { lowercasePath: false, semicolonEndsPath: false };

test("a route has only the target's path", () => {
  for (const [target, path] of [
    ["/a;b?c#d", "/a;b"],
    ["/a?http://host/b", "/a"],
    ["HTTP://user@host:80/a?b", "/a"],
    ["http://host", "/"],
  ] as const) {
    assert.equal(routeOf("GET", target, routing), `GET ${path}`);
  }
});

test("a target in which routers find different paths is refused", () => {
  for (const target of ["*login", "http://host?/login", "http://host#/login", "http://host\\login"]) {
    assert.throws(() => routeOf("GET", target, routing), { code: "invalid", field: "route" }, target);
  }
});

test("only OPTIONS may have the target *", () => {
  assert.equal(routeOf("OPTIONS", "*", routing), "OPTIONS *");
  assert.throws(() => routeOf("GET", "*", routing), { code: "invalid", field: "route" });
});
