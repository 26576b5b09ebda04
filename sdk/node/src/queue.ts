/** A queue whose operations take constant time, including the removal of any item. */
export class Queue<Item> extends Set<Item> {
  // A new iterator would first have to skip the places of all removed items.
  #front: Iterator<Item, undefined> | undefined;

  /** Removes and returns the oldest item. */
  take(): Item | undefined {
    if (this.size === 0) {
      return undefined; // an iterator that has reached the end stays there
    }
    this.#front ??= this.values();
    const item = this.#front.next().value as Item;
    this.delete(item);
    return item;
  }
}
