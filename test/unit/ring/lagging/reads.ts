/** Derives calls of every read from the command table, and makes their replies comparable. */
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { commands } from "../../../../src/commands/commands.ts";
import { DIGEST_BYTES } from "../../../../src/commands/generic/mexport.ts";
import { decodeDigest } from "../../../../src/digest/key-digest.ts";
import { isError, type Reply } from "../../../../src/sim/client/replies.ts";
import { wordsOf } from "../../../../src/sim/races/arguments.ts";
import { formsOf, keyCommands } from "../../../../src/sim/races/command-forms.ts";
import type { Random } from "../../../../src/sim/random.ts";
import { commandsFor, TYPES, withKeys } from "./histories.ts";

export type Pipeline = (commands: readonly (readonly string[])[]) => Promise<Reply[]>;

export interface Read {
  readonly name: string;
  readonly isAllowedInScripts: boolean;
  /** By type, the calls whose reply depends on the key. They have the placeholders KEY and OTHER. */
  readonly calls: ReadonlyMap<string, readonly (readonly string[])[]>;
}

const SCRIPT = "return {redis.call('EXISTS', KEYS[1]), redis.call('TYPE', KEYS[1])}";
const LIBRARY = `#!lua name=lagging
redis.register_function{function_name='look', flags={'no-writes'}, callback=function(KEYS) ${SCRIPT} end}`;

/** The values of arguments for which those of the simulator's races do not fit. A command or a group before the name restricts an entry. */
const VALUES: Readonly<Record<string, string>> = {
  script: SCRIPT,
  function: "look",
  cursor: "0",
  iterator: "1",
  milliseconds: "1",
  "XREAD id": "0",
  "stream start": "-",
  "stream end": "+",
  prefix: "s",
  groupname: "g1",
  ...Object.fromEntries(
    ["ZLEXCOUNT", "ZRANGEBYLEX", "ZREVRANGEBYLEX"].flatMap((name) => [
      [`${name} min`, "-"],
      [`${name} max`, "+"],
    ]),
  ),
  ...Object.fromEntries(
    ["field", "member", "member1", "member2", "element", "item", "max"].map((name) => [name, "1"]),
  ),
  start: "0",
};

/** Loads the script and the function that the reads call. Returns the digest of the script. */
export async function loadScripts(pipeline: Pipeline): Promise<string> {
  const [digest] = await pipeline([
    ["SCRIPT", "LOAD", SCRIPT],
    ["FUNCTION", "LOAD", "REPLACE", LIBRARY],
  ]);
  return String(digest);
}

/** The key of each type that never changes. */
export const stableKey = (type: string): string => `{${type}}stable`;
export const STABLE_KEYS = Object.entries(TYPES).flatMap(([type, [creation]]) =>
  commandsFor(creation, stableKey(type)),
);

/** Tries each form of each read on an empty standalone node, and leaves it empty. */
export async function findReads(standalone: Pipeline, random: Random): Promise<Read[]> {
  const known = { sha1: await loadScripts(standalone) };
  await standalone(STABLE_KEYS);
  const reads: Read[] = [];
  for (const [name, command] of keyCommands(commands, "readonly")) {
    const forms = formsOf(name, command).map((form) => {
      const slots = form.slots.map((slot) => {
        if (typeof slot === "string") return slot;
        const names = [`${name} ${slot.name}`, `${form.group} ${slot.name}`, slot.name];
        return names.map((each) => VALUES[each]).find(Boolean) ?? slot;
      });
      return wordsOf({ ...form, slots }, { index: 0, keys: ["KEY", "OTHER"], random, known });
    });
    const ask = async (key: string) => {
      const replies = await standalone(forms.map((words) => withKeys(words, key, key)));
      return replies.map((reply) => (isError(reply) ? undefined : JSON.stringify(reply)));
    };
    const missing = await ask("missing");
    const calls = new Map<string, (readonly string[])[]>();
    for (const type of Object.keys(TYPES)) {
      const present = await ask(stableKey(type));
      const fitting = forms.filter((_, i) => present[i] !== undefined && present[i] !== missing[i]);
      if (fitting.length > 0) calls.set(type, fitting);
    }
    reads.push({ name, isAllowedInScripts: !command.flags.includes("noscript"), calls });
  }
  await standalone([["FLUSHALL"]]);
  return reads;
}

/** The reads whose numbers describe the time or one node's memory, and not the data. */
const LOCAL_NUMBERS = /^(MEMORY USAGE|OBJECT IDLETIME|JSON.DEBUG MEMORY)$/;
const TIME_FIELDS = ["idle", "inactive", "seen-time", "active-time"];

/** Returns a reply without what differs between any two nodes, such as the time of the call. */
export function comparable(name: string, reply: Reply): unknown {
  if (typeof reply === "number") {
    if (LOCAL_NUMBERS.test(name)) return "a number";
    const isTime = name.endsWith("TTL") || (name.startsWith("X") && reply > 1e12);
    return isTime ? reply.toPrecision(2) : reply;
  }
  // A hash stays a hashtable after a field with an expiry, which a lagging replica may never see.
  if (name === "OBJECT ENCODING" && reply === "hashtable") return "listpack";
  // The payload of a stream has the times of its deliveries.
  if (name.endsWith("DUMP") && typeof reply === "string" && reply.includes("g1"))
    return reply.length;
  if (name === "MEXPORT" && typeof reply === "string" && reply.includes("g1"))
    return [reply.length, reply.slice(-DIGEST_BYTES)];
  // Each node has its own stamps.
  if (name === "MDIGEST" && typeof reply === "string") {
    const { digest, expiry, fieldExpiry } = decodeDigest(fromLatin1(reply));
    return `${digest} ${expiry} ${fieldExpiry}`;
  }
  if (!Array.isArray(reply)) return reply;
  const isTime = (i: number) =>
    TIME_FIELDS.includes(reply[i - 1]) || (name === "XPENDING" && typeof reply[i + 1] === "number");
  return reply.map((item, i) =>
    typeof item === "number" && isTime(i) ? "a time" : comparable(name, item),
  );
}
