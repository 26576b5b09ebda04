import type { MiddlewareOptions } from "./gate.js";

const sharedOptions: Record<keyof MiddlewareOptions<never>, true> = {
  addressLimit: true,
  clientIpHeader: true,
  headers: true,
  ipv6Prefix: true,
  keyHeader: true,
  lowercasePath: true,
  proxyCount: true,
  request: true,
  skip: true,
  trustedProxies: true,
};

export function warnOfUnknownOptions(options: object, frameworkOptions: readonly string[] = []): void {
  const known = [...Object.keys(sharedOptions), ...frameworkOptions].sort();
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !known.includes(name)) {
      const message = `the middleware ignores the unknown option ${name}; its options are ${known.join(", ")}`;
      process.emitWarning(message, "RinglimitWarning");
    }
  }
}
