type Headers = Record<string, string>;

/** A limit's members of the lists in `RateLimit-Policy` and `RateLimit`. */
interface Members {
  policy?: string;
  standing?: string;
}

/** The limits of a request by name, the outermost first. */
export type LimitLists = ReadonlyMap<string, Members>;

const headerOf = { policy: "RateLimit-Policy", standing: "RateLimit" } as const;
const kinds = ["policy", "standing"] as const;

// A name is in quotes, and may contain commas. The parameters contain none.
const member = /("(?:[^"\\]|\\.)*")[^,]*/g;

export function limitsIn(headers: Headers): LimitLists {
  const limits = new Map<string, Members>();
  for (const kind of kinds) {
    for (const [text, name = ""] of headers[headerOf[kind]]?.matchAll(member) ?? []) {
      limits.set(name, { ...limits.get(name), [kind]: text });
    }
  }
  return limits;
}

/** If both have a limit of the same name, the limit with less remaining quota is listed. */
export function joinLimits(outer: LimitLists, inner: LimitLists): LimitLists {
  const joined = new Map(outer);
  for (const [name, members] of inner) {
    if (remainingOf(members) <= remainingOf(outer.get(name))) {
      joined.set(name, members);
    }
  }
  return joined;
}

/** Returns the headers with all limits in their lists. It adds no header, because the application chooses those. */
export function withLimits(headers: Headers, limits: LimitLists): Headers {
  const result = { ...headers };
  for (const kind of kinds) {
    const members = [...limits.values()].flatMap((limit) => limit[kind] ?? []);
    if (headerOf[kind] in headers && members.length > 0) {
      result[headerOf[kind]] = members.join(", ");
    }
  }
  return result;
}

function remainingOf(members: Members | undefined): number {
  const units = /;r=(\d+)[^"]*$/.exec(members?.standing ?? "")?.[1];
  return units === undefined ? Infinity : Number(units);
}
