/** Metadata for each command of the memcached text protocol. A missing row is a type error. */
import type { MemcachedInvalid, MemcachedRequest } from "../../codec/memcached-message.ts";

export interface MemcachedFacts {
  /**
   * How the command accesses items. "touch and read" also changes their expiry. If omitted, the
   * command writes.
   */
  readonly does?: "read" | "touch and read" | "nothing";
  /** Set if the command line may end with "noreply". */
  readonly mayBeQuiet?: true;
}

const READ: MemcachedFacts = { does: "read" };
const WRITE: MemcachedFacts = { mayBeQuiet: true };
const NOTHING: MemcachedFacts = { does: "nothing" };

const FACTS: Readonly<Record<(MemcachedRequest | MemcachedInvalid)["command"], MemcachedFacts>> = {
  get: READ,
  gets: READ,
  gat: { does: "touch and read" },
  gats: { does: "touch and read" },
  set: WRITE,
  add: WRITE,
  replace: WRITE,
  append: WRITE,
  prepend: WRITE,
  cas: WRITE,
  incr: WRITE,
  decr: WRITE,
  touch: WRITE,
  delete: WRITE,
  flush_all: WRITE,
  verbosity: { does: "nothing", mayBeQuiet: true },
  stats: NOTHING,
  version: NOTHING,
  quit: NOTHING,
  // The meta commands use a flag instead of "noreply".
  mg: READ,
  me: READ,
  ms: {},
  md: {},
  ma: {},
  mn: NOTHING,
  invalid: NOTHING,
};

export const factsOf = ({
  command,
}: Pick<MemcachedRequest | MemcachedInvalid, "command">): MemcachedFacts => FACTS[command];

/** Returns true if a request may change an item or its expiry. */
export function changesItems(request: MemcachedRequest | MemcachedInvalid): boolean {
  if (request.command === "mg") return request.tokens.some((token) => token.startsWith("T"));
  const { does } = factsOf(request);
  return does !== "read" && does !== "nothing";
}

/** Returns true if the command with this name accepts "noreply". */
export const mayBeQuiet = (word: string): boolean =>
  Object.hasOwn(FACTS, word) && FACTS[word as keyof typeof FACTS].mayBeQuiet === true;
