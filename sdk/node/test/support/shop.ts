// An application with a store, for the dashboard's browser test. Its arguments are its port and a node's HTTP address.
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Client } from "../../src/client.js";
import { RinglimitStore } from "../../src/stores/express-rate-limit.js";

const [port, ...addresses] = process.argv.slice(2);
const store = new RinglimitStore({ client: new Client({ addresses, timeoutMs: 30_000 }) });

const app = express();
app.use(rateLimit({ windowMs: 86_400_000, limit: 3, keyGenerator: (request) => request.get("X-User") ?? "", store }));
app.get("/", (_, response) => response.send("Hello\n"));
app.listen(Number(port), "127.0.0.1");
