/** Learns how far a response's body is. Each method may be called more than once. */
export interface BodyObserver {
  /** The provider has sent the whole body, or the body has failed or was canceled. */
  onReceived: () => void;
  /** The caller will read no more. */
  onRead: () => void;
}

// A caller may look only at the status. Reading this far ahead ends most such responses.
const readAhead = { highWaterMark: 64 * 1024, size: (chunk: Uint8Array) => chunk.byteLength };

// Only the garbage collector can tell that a caller has dropped a larger body without canceling it.
const droppedBodies = new FinalizationRegistry<ObservedBody>((body) => void body.cancel(undefined).catch(() => undefined));

/** Returns a response like the given one, whose body tells the observer when it ends. */
export function observe(response: Response, observer: BodyObserver): Response {
  const { body, status, statusText, headers, url, redirected, type } = response;
  if (!body || [204, 205, 304].includes(status) || status > 599) {
    observer.onReceived(); // a Response with such a status and a body cannot be made
    observer.onRead();
    return response;
  }
  const source = new ObservedBody(readingAhead(body, observer), observer);
  const observed = new ReadableStream(source, { highWaterMark: 0 });
  droppedBodies.register(observed, source);
  const copy = new Response(observed, { status, statusText, headers });
  return Object.defineProperties(copy, { url: { value: url }, redirected: { value: redirected }, type: { value: type } });
}

function readingAhead(body: ReadableStream<Uint8Array>, observer: BodyObserver): ReadableStream<Uint8Array> {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>({}, undefined, readAhead);
  const onFailure = () => {
    observer.onReceived();
    observer.onRead();
  };
  body.pipeTo(writable).then(() => observer.onReceived(), onFailure);
  return readable;
}

/** Reads a body only on demand. It must not refer to the stream that it feeds, or that stream could never be collected. */
class ObservedBody {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #observer: BodyObserver;

  constructor(body: ReadableStream<Uint8Array>, observer: BodyObserver) {
    this.#reader = body.getReader();
    this.#observer = observer;
  }

  async pull(stream: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    const { done, value } = await this.#reader.read();
    if (done) {
      this.#observer.onRead();
      stream.close();
    } else {
      stream.enqueue(value);
    }
  }

  cancel(reason: unknown): Promise<void> {
    this.#observer.onReceived();
    this.#observer.onRead();
    return this.#reader.cancel(reason);
  }
}
