import { performance, setTimeout } from "../real-time.js";

const minTurnsPerTimeout = 20;
const minTickMs = 2;
const maxTickMs = 25;

export interface Alarm {
  at: number;
  callback: () => void;
}

/**
 * The clock for deadlines. It follows real time, but counts at most maxTurnMs for each event loop turn. A busy
 * loop can neither send a request nor read the response, so real time would blame the nodes for the loop's own delay.
 */
export class LoopClock {
  readonly #alarms = new Set<Alarm>();
  readonly #maxTurnMs: number;
  readonly #tickMs: number;
  #ticking = false;
  #timeAtTick = 0;
  #realTimeAtTick = 0;

  constructor(timeoutMs: number) {
    this.#maxTurnMs = Math.max(timeoutMs / minTurnsPerTimeout, 2 * minTickMs);
    this.#tickMs = Math.min(this.#maxTurnMs / 2, maxTickMs);
  }

  /** Returns the time in milliseconds. The clock stops while nobody uses it. */
  now(): number {
    if (!this.#ticking) {
      this.#scheduleTick(2 * this.#tickMs); // in light traffic, this tick wakes the process only to find no alarm
    }
    return this.#timeAtTick + Math.min(performance.now() - this.#realTimeAtTick, this.#maxTurnMs);
  }

  /** All alarms share one timer, because a timer each would be costly. */
  after(ms: number, callback: () => void): Alarm {
    const alarm = { at: this.now() + ms, callback };
    this.#alarms.add(alarm);
    return alarm;
  }

  cancel(alarm: Alarm): void {
    this.#alarms.delete(alarm);
  }

  #scheduleTick(ms: number): void {
    this.#ticking = true;
    this.#realTimeAtTick = performance.now();
    setTimeout(() => this.#tick(), Math.ceil(ms)).unref();
  }

  #tick(): void {
    const now = this.now();
    const due: Alarm[] = [];
    let nextMs = this.#tickMs;
    for (const alarm of this.#alarms) {
      if (alarm.at <= now) {
        due.push(alarm);
      } else {
        nextMs = Math.min(nextMs, alarm.at - now);
      }
    }
    this.#timeAtTick = now;
    this.#ticking = false;
    if (this.#alarms.size > 0) {
      this.#scheduleTick(Math.max(nextMs, minTickMs));
    }
    for (const alarm of due) {
      if (this.#alarms.delete(alarm)) {
        alarm.callback();
      }
    }
  }
}
