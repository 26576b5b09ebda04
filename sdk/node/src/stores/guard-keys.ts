// @nestjs/throttler gives a storage only a key, which is usually a hash. Its option generateKey sees the client, but an
// application would have to pass it, and a throttler or a route can override it. So this module watches the guards.
import { ThrottlerGuard } from "@nestjs/throttler";
import { textOfKey } from "../key.js";

export type GenerateKey = (context: object, tracker: string, throttlerName: string) => string;

/** The guard declares most of these members as protected. */
interface Guard {
  generateKey: GenerateKey;
  handleRequest: (...parameters: unknown[]) => unknown;
  onModuleInit: (this: Guard) => unknown;
}

const libraryGuard = ThrottlerGuard.prototype as unknown as Guard;
const hashKey = libraryGuard.generateKey;
const otherTracker = "192.0.2.0";
let isWatching = false;

// A custom guard may wait for something between making a key and calling the storage.
const keysPerGeneration = 1000;
let newerClients = new Map<string, string>();
let olderClients = new Map<string, string>();

/** Returns the client for which a guard has made the key. Any other key is its own client. */
export function clientOfKey(key: string): string {
  return newerClients.get(key) ?? olderClients.get(key) ?? key;
}

/** The library's own keys. As the value of the option `generateKey`, it leaves the keys to each guard. */
export const defaultKeys: GenerateKey = (context, tracker, throttlerName) => {
  const key = hashKey(context, tracker, throttlerName);
  remember(key, tracker);
  return key;
};

/** Makes `clientOfKey` work for all guards that start from now on. Their keys stay the same. */
export function watchGuards(): void {
  if (isWatching) {
    return;
  }
  isWatching = true;
  libraryGuard.generateKey = defaultKeys; // a subclass may pass it a user's ID instead of the tracker
  const initialize = libraryGuard.onModuleInit;
  libraryGuard.onModuleInit = function () {
    watchGuard(this);
    return initialize.call(this);
  };
}

function watchGuard(guard: Guard): void {
  const ownKeys = watched(guard.generateKey.bind(guard));
  guard.generateKey = ownKeys;
  const handleRequest = guard.handleRequest.bind(guard);
  const replace = (option: GenerateKey) => (option === defaultKeys ? ownKeys : watched(option));
  guard.handleRequest = (...parameters) => {
    const [request] = parameters as [{ generateKey?: GenerateKey }];
    if (request.generateKey) {
      parameters[0] = { ...request, generateKey: replace(request.generateKey) };
    } else if (typeof parameters[5] === "function") {
      parameters[5] = replace(parameters[5] as GenerateKey); // version 5 passes each property as a parameter
    }
    return handleRequest(...parameters);
  };
}

/** A function that ignores the tracker counts something else, such as a user, so the tracker is not its client. */
function watched(generateKey: GenerateKey): GenerateKey {
  return (context, tracker, throttlerName) => {
    const key = generateKey(context, tracker, throttlerName);
    if (clientOfKey(key) === tracker || differsForOthers(key, generateKey, context, throttlerName)) {
      remember(key, tracker);
    }
    return key;
  };
}

function differsForOthers(key: string, generateKey: GenerateKey, context: object, throttlerName: string): boolean {
  try {
    return generateKey(context, otherTracker, throttlerName) !== key;
  } catch {
    return true; // the function has looked at the tracker
  }
}

function remember(key: string, tracker: unknown): void {
  if (newerClients.size === keysPerGeneration) {
    olderClients = newerClients;
    newerClients = new Map();
  }
  try {
    newerClients.set(key, textOfKey("tracker", tracker));
  } catch {
    // The library accepts any tracker, even one without a text of its own. Its key then serves as the client.
  }
}
