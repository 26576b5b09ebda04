// Exports the client's failures to Prometheus. To run it: npm install express prom-client && node metrics.mjs
import express from "express";
import { Gauge, register } from "prom-client";
import { Client } from "ringlimit";
import { ringlimit } from "ringlimit/express";

const addresses = process.env.RINGLIMIT_ADDRESSES ?? "127.0.0.1:7700";
const token = process.env.RINGLIMIT_TOKEN;

const lastError = new Gauge({
  name: "ringlimit_client_last_error_timestamp_seconds",
  help: "When a call to ringlimit last failed.",
  aggregator: "max",
});
const onError = (error) => {
  lastError.setToCurrentTime();
  console.error("ringlimit:", error.message);
};
const client = new Client({ addresses, token, failOpen: true, onError });

const app = express();
// This route comes before the limits, so that Prometheus can scrape it during an outage.
app.get("/metrics", async (request, response) => response.type(register.contentType).send(await register.metrics()));
app.use(ringlimit(client));
app.get("/", (request, response) => response.send("Hello\n"));
app.listen(Number(process.env.PORT ?? 3000), "127.0.0.1", () => console.log("listening"));
