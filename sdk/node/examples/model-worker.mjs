// Sends each argument to a model as a prompt, within the model's limits. docs/workers.md quotes this file.
import { Client } from "ringlimit";

const maxTokens = 50; // of an answer

const client = new Client({ addresses: process.env.LIMITER_ADDRESSES, namespace: "assistant" });
const model = client.group(
  { name: "slots", limit: 4, algorithm: "concurrency" },
  { name: "tokens", limit: 90_000, window: "1m", estimate: 1000 },
  { name: "requests", limit: 500, window: "1m", algorithm: "leaky_bucket" },
);

function ask(prompt) {
  const cost = Math.ceil(prompt.length / 4) + maxTokens;
  return model.withHold("model", cost, async (hold) => {
    const answer = await complete(prompt);
    hold.cost = answer.usage.total_tokens;
    return answer.choices[0].message.content;
  });
}

async function complete(prompt) {
  const response = await fetch(`${process.env.MODEL_URL}/v1/chat/completions`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ model: "small", max_tokens: maxTokens, messages: [{ role: "user", content: prompt }] }),
  });
  if (!response.ok) {
    throw new Error(`the model has answered with status ${response.status}`);
  }
  return response.json();
}

const answers = await Promise.all(process.argv.slice(2).map(ask));
console.log(answers.join("\n"));
await client.close();
