import type { Encoder } from "./encoder.js";
import { RinglimitError } from "./errors.js";
import { performance } from "./real-time.js";
import type { Turns } from "./turns.js";
import type { MiddlewareCheck, WireDecision } from "./wire.js";

/** Sends the body of a refund. */
export type PostRefund = (body: string) => Promise<unknown>;

/** Undoes a check. Call it at most once. */
export type Refund = (includesAddressRules: boolean) => Promise<void>;

/** Gives back what the middleware's checks have charged. */
export class Refunds {
  readonly #encoder: Encoder;
  readonly #turns: Turns;

  constructor(encoder: Encoder, turns: Turns) {
    this.#encoder = encoder;
    this.#turns = turns;
  }

  /** Returns a function that undoes a check that has just been decided. */
  prepare(request: MiddlewareCheck, decision: WireDecision, post: PostRefund): Refund {
    const decidedAt = performance.now();
    const refundableRules = (includesAddressRules: boolean): string[] => {
      const nodeTime = (decision.nodeTime ?? Date.now()) + performance.now() - decidedAt;
      const limits = limitsOf(decision);
      const kept = [
        ...namesOf(limits.filter((limit) => !isStillCharged(limit, nodeTime))),
        ...(decision.delayed ?? []),
        ...(includesAddressRules ? [] : (decision.per_address ?? [])),
      ];
      // Rules of several tiers can share a name, which then stands for all of them.
      return namesOf(limits).filter((rule) => !kept.includes(rule));
    };
    return async (includesAddressRules) => {
      if (refundableRules(includesAddressRules).length === 0) {
        return;
      }
      // No request waits for the refund, so its timeout starts with its turn, even if the refunds ahead have hung.
      await this.#turns.run(async () => {
        const rules = refundableRules(includesAddressRules); // a window may have ended during the wait
        if (rules.length > 0) {
          await this.#send(request, rules, post);
        }
      });
    };
  }

  async #send(request: MiddlewareCheck, only: string[], post: PostRefund): Promise<void> {
    const { preflight } = request;
    const send = (refund: MiddlewareCheck) => post(this.#encoder.encode(refund, { only, preflight }));
    try {
      await send(request);
    } catch (error) {
      // The middleware's check has ignored an unknown tier, but a refund is refused for it.
      if (!request.tier || !(error instanceof RinglimitError) || error.field !== "tier") {
        throw error;
      }
      await send({ ...request, tier: undefined });
    }
  }
}

function limitsOf(decision: WireDecision): WireDecision[] {
  if (!decision.allowed) {
    return [];
  }
  return decision.limits ?? (decision.rule === undefined ? [] : [decision]);
}

function namesOf(limits: WireDecision[]): string[] {
  return limits.flatMap(({ rule }) => rule ?? []);
}

/** A shadow denial and a held limit were never charged. After a reset, a refund would add to the next window. */
function isStillCharged({ allowed, held, reset_at }: WireDecision, nodeTime: number): boolean {
  const hasReset = reset_at !== undefined && Date.parse(reset_at) <= nodeTime;
  return allowed && !held && !hasReset;
}
