// An Express application with a general limiter, one for logins, and one with the library's own key, the visitor's address.
// Its arguments are its port and a node's HTTP address.
/* eslint-disable @typescript-eslint/no-unsafe-assignment, @typescript-eslint/no-unsafe-call, @typescript-eslint/no-unsafe-member-access -- the packages of sdk/node are loaded at run time */
import {createRequire} from "node:module";

const sdk = new URL("../../../../sdk/node/", import.meta.url);
const load = createRequire(sdk);
const express = load("express");
const {rateLimit} = load("express-rate-limit");
const {Client} = await import(`${sdk.href}build/src/client.js`);
const {RinglimitStore} = await import(`${sdk.href}build/src/stores/express-rate-limit.js`);

const [port, ...addresses] = process.argv.slice(2);
const client = new Client({addresses, namespace: "none", timeoutMs: 30_000});
/** @param {import("node:http").IncomingMessage} request */
const keyGenerator = request => request.headers["x-user"] ?? "";
/** @type {import("node:http").RequestListener} */
const hello = (_, response) => void response.end("Hello\n");
const options = {windowMs: 86_400_000, keyGenerator};

const app = express();
app.set("trust proxy", "loopback");
app.get("/visit", rateLimit({windowMs: options.windowMs, limit: 3, store: new RinglimitStore({client, prefix: "visit:"})}), hello);
app.use(rateLimit({...options, limit: 100, store: new RinglimitStore({client})}));
app.get("/login", rateLimit({...options, limit: 3, store: new RinglimitStore({client, prefix: "login:"})}), hello);
app.listen(Number(port), "127.0.0.1");
