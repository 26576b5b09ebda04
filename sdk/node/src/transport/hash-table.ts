const buckets = 32 * 1024;
const bucketSlots = 8;

/** The largest value that the table can store. */
export const maxValue = 255;

/**
 * Maps 32-bit hashes to values from 1 to 255, in 1 MiB. It is a cache: a new entry replaces a random one if its bucket
 * is full. The low bits of a hash choose the bucket. A slot has the other bits and the value, or is 0 if it is empty.
 */
export class HashTable {
  readonly #slots = new Int32Array(buckets * bucketSlots);

  /** Returns 0 if the hash has no entry. */
  get(hash: number): number {
    const slot = this.#find(hash);
    return slot < 0 ? 0 : this.#entryAt(slot) & maxValue;
  }

  set(hash: number, value: number): void {
    const slot = this.#find(hash);
    this.#slots[slot < 0 ? this.#slotToFill(hash) : slot] = (hash & ~maxValue) | value;
  }

  delete(hash: number): void {
    const slot = this.#find(hash);
    if (slot >= 0) {
      this.#slots[slot] = 0;
    }
  }

  #find(hash: number): number {
    const first = firstSlot(hash);
    for (let slot = first; slot < first + bucketSlots; slot++) {
      const entry = this.#entryAt(slot);
      if (entry !== 0 && ((entry ^ hash) & ~maxValue) === 0) {
        return slot;
      }
    }
    return -1;
  }

  #slotToFill(hash: number): number {
    const first = firstSlot(hash);
    for (let slot = first; slot < first + bucketSlots; slot++) {
      if (this.#entryAt(slot) === 0) {
        return slot;
      }
    }
    return first + Math.floor(Math.random() * bucketSlots);
  }

  #entryAt(slot: number): number {
    return this.#slots[slot] ?? 0;
  }
}

function firstSlot(hash: number): number {
  return (hash & (buckets - 1)) * bucketSlots;
}
