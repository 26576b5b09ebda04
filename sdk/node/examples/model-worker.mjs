// Sends each argument to a model as a prompt, within the model's limits. docs/workers.md quotes this file.
import { Client, withCost } from "ringlimit";

const maxTokens = 50; // of an answer

const client = new Client({ addresses: process.env.LIMITER_ADDRESSES });
const namespace = "assistant";
const model = client.group(
  { namespace, name: "slots", limit: 4, algorithm: "concurrency" },
  { namespace, name: "tokens", limit: 90_000, window: "1m", estimate: 1000 },
  { namespace, name: "requests", limit: 500, window: "1m", algorithm: "leaky_bucket" },
);

function ask(prompt) {
  const cost = Math.ceil(prompt.length / 4) + maxTokens;
  return model.withHold("model", cost, async (hold) => {
    const answer = await complete(prompt);
    hold.cost = answer.usage.total_tokens;
    return answer.choices[0].message.content;
  });
}

const limitedFetch = model.fetch({ key: "model" }); // for a library: new OpenAI({ fetch: limitedFetch })

function askThroughFetch(prompt) {
  return withCost(async (spent) => {
    const answer = await complete(prompt, limitedFetch);
    spent(answer.usage.total_tokens);
    return answer.choices[0].message.content;
  });
}

async function complete(prompt, send = fetch) {
  const response = await send(`${process.env.MODEL_URL}/v1/chat/completions`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ model: "small", max_tokens: maxTokens, messages: [{ role: "user", content: prompt }] }),
  });
  if (!response.ok) {
    throw new Error(`the model has answered with status ${response.status}`);
  }
  return response.json();
}

const answers = await Promise.all(process.argv.slice(2).map(process.env.THROUGH_FETCH ? askThroughFetch : ask));
console.log(answers.join("\n"));
await client.close();
