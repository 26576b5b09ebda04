// An application for the rolling restart. Its arguments are its port and the addresses of the nodes.
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Client } from "../../src/index.js";
import { ringlimit } from "../../src/middleware/express.js";
import { RinglimitStore } from "../../src/stores/express-rate-limit.js";

const [port, ...addresses] = process.argv.slice(2);
const client = new Client({ addresses, namespace: "none", timeoutMs: 60_000 });
const store = new RinglimitStore({ client });
const limiters = {
  "/middleware": ringlimit(client, { addressLimit: false }),
  "/store": rateLimit({
    store,
    limit: 20,
    windowMs: 86_400_000,
    keyGenerator: (request) => request.get("x-api-key") ?? "",
  }),
};

const app = express();
for (const [path, limiter] of Object.entries(limiters)) {
  app.get(path, limiter, (_, response) => response.send("ok"));
}
app.listen(Number(port), "127.0.0.1", () => console.log("listening"));
