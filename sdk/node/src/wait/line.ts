import type { Decision } from "../types.js";
import { enforcedLimits, leastMsToServe, type Pace } from "./pace.js";
import type { Alarm } from "./sleeper.js";

/**
 * How many callers may check at the same time while nobody in their line has been denied. Allowed requests then rarely
 * wait for each other, and a large batch does not send all its checks in vain.
 */
const mostUninformed = 32;
/** How many callers may check at the same time if a decision has shown that there is quota for them. */
const mostReleased = 256;

/** What a caller asks for. */
export interface Demand {
  /** The units that must fit into the limit. */
  cost: number;
  /** The cost or the estimate. It is undefined if the node chooses the estimate. */
  expected: number | undefined;
  /** The fewest units that the caller uses up. A job with a hold may turn out to cost next to nothing. */
  least: number;
}

/** A place belongs to one caller. The line wakes that caller whenever it has something new to consider. */
export interface Place extends Alarm {
  readonly demand: Demand;
  /** The units that had joined the line, including this caller's. */
  readonly joinedUntil: number;
  /** Whether the caller may check. */
  isReleased: boolean;
  hasChecked: boolean;
  /** The units that the line had been served at the release. */
  servedBefore: number;
  ahead?: Place;
  behind?: Place;
}

/**
 * Keeps the callers of one counter in order. Once a caller is denied, only the first caller checks again, and then those
 * for whom there is quota. If all of them did, a newcomer could overtake a caller any number of times.
 */
export class Line {
  /** It is undefined for the cluster's rules. */
  readonly pace: Pace | undefined;
  /** The part of the limit that the line has been served between two denials of its first caller, as a moving average. */
  recentShare = 0;

  #first: Place | undefined;
  #last: Place | undefined;
  #length = 0;

  // These are sums of the callers' least units.
  #joined = 0;
  #left = 0;
  #released = 0;

  #served = 0;
  #servedAtDenial = 0;
  /** The first denial, or the latest that a first caller has got. */
  #denial: Decision | undefined;
  #retryAt = 0;
  /** The highest cost that has been told to wait. A rule may count it as one request. */
  #highestWaitingCost = 0;
  #isFreed = false;

  constructor(pace: Pace | undefined) {
    this.pace = pace;
  }

  get length(): number {
    return this.#length;
  }

  /** Whether some caller has been told to wait. */
  get isWaiting(): boolean {
    return this.#denial !== undefined;
  }

  join(demand: Demand, now: number): Place {
    this.#joined += demand.least;
    const ahead = this.#last;
    const place: Place = { demand, joinedUntil: this.#joined, isReleased: false, hasChecked: false, servedBefore: 0, ahead };
    if (ahead) {
      ahead.behind = place;
    }
    this.#first ??= place;
    this.#last = place;
    this.#length++;
    if (this.#letsNewcomerCheck(place, now)) {
      this.release(place);
    }
    return place;
  }

  /** Takes a caller out of the line. `last` is its last decision. */
  leave(place: Place, last: Decision | undefined): void {
    if (place === this.#first) {
      this.#retryAt = 0; // the next caller may need less quota
    }
    this.#withdrawRelease(place);
    this.#unlink(place);
    this.#left += place.demand.least;
    this.#releaseWithin(this.isWaiting ? 1 : mostUninformed, Infinity);
    if (!last?.allowed) {
      return;
    }
    const servedMeanwhile = this.#served - place.servedBefore;
    this.#served += this.#unitsOf(place, last);
    if (!last.delayMs) {
      // With a delay, no quota goes unused, and the turns must stay in order.
      this.#releaseWithin(mostReleased, (last.remaining ?? Infinity) - servedMeanwhile, last);
    }
  }

  /** Records a denial, and reports whether the caller is the first. Any other caller has to wait for its next release. */
  noteDenial(place: Place, denial: Decision, now: number): boolean {
    const isFirst = place === this.#first;
    const wasWaiting = this.isWaiting;
    place.hasChecked = true;
    if (!denial.error) {
      this.#highestWaitingCost = Math.max(this.#highestWaitingCost, place.demand.cost);
    }
    if (isFirst || !wasWaiting) {
      this.#denial = denial;
      this.#retryAt = now + (denial.retryAfterMs ?? 0);
    }
    if (!wasWaiting) {
      this.#wakeAll(); // each caller can now tell whether it has enough time
    }
    if (!isFirst) {
      this.#withdrawRelease(place);
      return false;
    }
    const share = Math.min((this.#served - this.#servedAtDenial) / Math.max(denial.limit ?? 0, 1), 1);
    this.recentShare += (share - this.recentShare) / 4;
    this.#servedAtDenial = this.#served;
    return true;
  }

  release(place: Place): void {
    if (!place.isReleased) {
      place.isReleased = true;
      place.servedBefore = this.#served;
      this.#released += place.demand.least;
      place.wake?.();
    }
  }

  /** Reports whether a caller should check out of turn, to learn at once that its cost can never fit. */
  mayNeverFit({ hasChecked, demand: { cost } }: Place): boolean {
    if (hasChecked || !this.#denial || cost <= this.#highestWaitingCost) {
      return false;
    }
    const limits = enforcedLimits(this.#denial);
    return limits.length > 0 && limits.every(({ limit = 0 }) => cost > limit);
  }

  /** Returns the line's denial, with the least time that the caller has to wait if nobody ahead gives up. */
  expectedDenial(place: Place, now: number): (Decision & { retryAfterMs: number }) | undefined {
    if (!this.#denial) {
      return undefined;
    }
    let waitMs = Math.max(this.#retryAt - now, 0);
    const isRaised = (this.#denial.limit ?? Infinity) > (this.pace?.capacity ?? 0); // or the check has failed
    if (this.pace && !isRaised) {
      const units = Math.max(place.joinedUntil - this.#left - this.#released, 0);
      waitMs += leastMsToServe(this.pace, units, place.demand.least);
    }
    return { ...this.#denial, retryAfterMs: Math.floor(waitMs) };
  }

  /** Wakes the first caller, because this process has settled a hold on the line's counter. */
  free(): void {
    this.#isFreed = true;
    this.#first?.wake?.();
  }

  /** Reports whether this process has settled a hold since the last call. */
  takeFreed(): boolean {
    const isFreed = this.#isFreed;
    this.#isFreed = false;
    return isFreed;
  }

  /**
   * After a denial, a newcomer checks only if it is sure to be denied too. It then does not wait in vain after a reset
   * or a refund, which the first caller sleeps through.
   */
  #letsNewcomerCheck(place: Place, now: number): boolean {
    if (!this.isWaiting) {
      return this.#length <= mostUninformed;
    }
    return this.#unitsOf(place) >= this.#unitsOf(this.#first ?? place) && this.#retryAt - now > 1000;
  }

  /** Releases the first callers, as far as quota is left. One after the other, they would each cost a round trip. */
  #releaseWithin(callers: number, quota: number, allowed?: Decision): void {
    let left = quota;
    let place = this.#first;
    for (let i = 0; i < callers && place; i++) {
      left -= this.#unitsOf(place, allowed);
      if (left < 0) {
        return;
      }
      this.release(place);
      place = place.behind;
    }
  }

  /** `allowed` is the decision of any caller of the line, which shows the estimate that the node has chosen. */
  #unitsOf({ demand }: Place, allowed?: Decision): number {
    return demand.expected ?? allowed?.held ?? 1;
  }

  #withdrawRelease(place: Place): void {
    if (place.isReleased) {
      place.isReleased = false;
      this.#released -= place.demand.least;
    }
  }

  #wakeAll(): void {
    for (let place = this.#first; place; place = place.behind) {
      place.wake?.();
    }
  }

  #unlink({ ahead, behind }: Place): void {
    if (ahead) {
      ahead.behind = behind;
    } else {
      this.#first = behind;
    }
    if (behind) {
      behind.ahead = ahead;
    } else {
      this.#last = ahead;
    }
    this.#length--;
  }
}
