import type { Client } from "../client.js";
import { type Count, Counters } from "./counters.js";
import type { Durability } from "./durability.js";
import { Hits } from "./hits.js";
import { reportDenial } from "./report-denial.js";
import type { Rate } from "./sliding-log.js";
import type { Subject } from "./subject.js";

/** The request is denied if `deniedMs` is set. */
export interface Outcome extends Count {
  deniedMs?: number;
}

/** One named throttler of NestJS. It counts and blocks like the library's built-in storage. */
export class Throttler {
  readonly #client: Client;
  readonly #label: string;
  readonly #hits: Hits;
  // A block is a counter too. Its first use fixes its end, so concurrent requests cannot lengthen it.
  readonly #blocks: Counters;

  constructor(client: Client, label: string, durability: Durability | undefined) {
    this.#client = client;
    this.#label = label;
    this.#hits = new Hits(client, "nestjs-throttler", label, durability);
    this.#blocks = new Counters(client, "nestjs-throttler-block", { label: `${label} block`, durability: "sync" });
    this.#blocks.declareLimit("", 1);
  }

  async clear(subject: Subject): Promise<void> {
    await this.#hits.clear(subject);
    await this.#blocks.clear(subject); // last, because a request that found the old count would start a new block
  }

  async decide(subject: Subject, rate: Rate, blockMs: number): Promise<Outcome> {
    const outcome = await this.#count(subject, rate, blockMs);
    if (outcome.deniedMs !== undefined) {
      await reportDenial(this.#client, subject, this.#label);
    }
    return outcome;
  }

  /** Reads before it counts, because a denied request must not count. */
  async #count(subject: Subject, rate: Rate, blockMs: number): Promise<Outcome> {
    const reading = this.#hits.read(subject, rate);
    const [before, runningBlockMs] = await Promise.all([reading, this.#blockLeftMs(subject, blockMs)]);
    const denial = (deniedMs: number): Outcome => {
      return { total: Math.max(before.total, rate.limit) + 1, leftMs: before.leftMs, deniedMs };
    };
    if (runningBlockMs > 0) {
      return denial(runningBlockMs);
    }
    const hasRoom = before.total + 1 <= rate.limit;
    const count = hasRoom ? await this.#hits.add(subject, rate, before) : undefined;
    if (blockMs <= 0) {
      return count ?? denial(before.waitMs || before.leftMs);
    }

    // A client starts afresh after a block. If its requests would still count by then, the block clears them.
    const clears = blockMs < Math.max(rate.windowMs, before.leftMs);
    if (!count) {
      return denial(await this.#startBlock(subject, rate, blockMs, clears));
    }
    // A block that has just begun may have cleared the count, and so have made room for this request.
    const newBlockMs = clears ? await this.#blockLeftMs(subject, blockMs) : 0;
    if (newBlockMs > 0) {
      await this.#hits.clear(subject, rate).catch(this.#client.report);
      return denial(newBlockMs);
    }
    return count;
  }

  async #blockLeftMs(subject: Subject, blockMs: number): Promise<number> {
    if (blockMs <= 0) {
      return 0;
    }
    const block = await this.#blocks.read(subject, blockMs);
    return block.total > 0 ? block.leftMs : 0;
  }

  /** Returns the time left in the block. It never throws, because the request is over the limit even without a block. */
  async #startBlock(subject: Subject, rate: Rate, blockMs: number, clears: boolean): Promise<number> {
    const terms = { limit: 1, windowMs: blockMs }; // a lookup then shows that the client is denied
    const block = await this.#blocks.add(subject, 1, terms).catch(() => undefined); // add reports it
    if (block && clears) {
      await this.#hits.clear(subject, rate).catch(this.#client.report);
    }
    return block?.leftMs ?? blockMs;
  }
}
