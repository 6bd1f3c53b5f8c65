// Says what differs between the two values of a key. The text has lengths, positions and the names of
// fields, entries and groups. It quotes contents only if the user has asked for them.

import { latin1 } from "../../base/latin1.ts";
import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { horizonOf } from "../../digest/difference-rules.ts";
import { bytesOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { describeElements, excerpt, inBoth } from "./element-differences.ts";
import { canReadInParts, PartReader, RefusedRead } from "./part-reader.ts";
import { clocksOf, readFlags, type Sides } from "./read-both.ts";
import type { Request, Server } from "./server.ts";

const PAGE_BYTES = 1024 * 1024;
const JSON_TYPE = "ReJSON-RL";
const SKETCH_MAGIC = "HYLL";

type AskBoth = (...request: Request) => Promise<RespValue[]>;

/**
 * Both sides must have selected the key's database. Resolves to undefined if the values cannot be
 * read, or have changed. Rejects with CompareError.
 */
export async function describeDifference(
  sides: Sides,
  key: Uint8Array,
  showsValues: boolean,
): Promise<string | undefined> {
  const servers = (await Promise.all(sides.map((side) => side.serversOf([key])))).flat();
  const askBoth: AskBoth = (...request) => Promise.all(servers.map((one) => ask(one, request)));
  try {
    const [type, otherType] = (await askBoth("TYPE", key)).map(stringOf) as [string, string];
    if (type !== otherType || type === "none") return undefined;
    if (type === "string") {
      const [a, b] = (await readFlags(sides, [key]))?.flat() ?? [];
      if (a !== b) return `string with the memcached flags ${inBoth(a!, b!)}`;
      return await describeStrings(askBoth, key, showsValues);
    }
    if (type === JSON_TYPE) return await describeDocuments(askBoth, key, showsValues);
    if (!canReadInParts(type)) return `the contents of the type ${excerpt(type)} differ`;
    const horizon = horizonOf(clocksOf(sides));
    const readerOf = (at: number) =>
      new PartReader(servers[at]!, key, { horizon, fieldTime: sides[at]!.fieldTime });
    return await describeElements(type, readerOf, showsValues);
  } catch (error) {
    if (error instanceof RefusedRead) return undefined;
    throw error;
  }
}

async function ask(server: Server, request: Request): Promise<RespValue> {
  const reply = await server.ask(...request);
  if (reply.type === "error") throw new RefusedRead(reply.text);
  return reply;
}

async function describeStrings(askBoth: AskBoth, key: Uint8Array, showsValues: boolean) {
  const [sizeA, sizeB] = (await askBoth("STRLEN", key)).map(numberOf) as [number, number];
  for (let offset = 0; offset < Math.max(sizeA, sizeB); offset += PAGE_BYTES) {
    const pages = await askBoth("GETRANGE", key, offset, offset + PAGE_BYTES - 1);
    const [a, b] = pages.map((page) => latin1(bytesOf(page))) as [string, string];
    if (a === b) continue;
    if (offset === 0 && a.startsWith(SKETCH_MAGIC) && b.startsWith(SKETCH_MAGIC)) {
      return "HyperLogLog: the registers differ";
    }
    let at = 0;
    while (a[at] === b[at]) at++;
    const length = sizeA === sizeB ? `length ${sizeA}` : `length ${inBoth(sizeA, sizeB)}`;
    // A short value is easier to recognize from its start.
    const from = offset + at < 32 ? 0 : at;
    const values = showsValues ? ` (${inBoth(excerpt(a, from), excerpt(b, from))})` : "";
    return `string of ${length}: the first difference is at offset ${offset + at}${values}`;
  }
  return undefined;
}

async function describeDocuments(askBoth: AskBoth, key: Uint8Array, showsValues: boolean) {
  const texts = (await askBoth("JSON.GET", key)).map(stringOf);
  if (texts.includes("") || texts[0] === texts[1]) return undefined;
  const found = firstDifference("$", JSON.parse(texts[0]!), JSON.parse(texts[1]!));
  if (found === undefined) {
    return "JSON: the order of members, or the notation or last digits of a number differ";
  }
  const [path, a, b] = found;
  const place = `JSON: the value at ${excerptOfText(path)}`;
  if (a === undefined || b === undefined)
    return `${place} is missing in ${a === undefined ? "A" : "B"}`;
  const [ofA, ofB] = [a, b].map((value) => excerptOfText(JSON.stringify(value)));
  return `${place} differs${showsValues ? ` (${inBoth(ofA!, ofB!)})` : ""}`;
}

const excerptOfText = (text: string): string => excerpt(latin1(new TextEncoder().encode(text)));

/** Returns the path and the two values, of which one may be undefined. */
function firstDifference(
  path: string,
  a: unknown,
  b: unknown,
): [string, unknown, unknown] | undefined {
  const areContainers = a instanceof Object && b instanceof Object;
  if (!areContainers || Array.isArray(a) !== Array.isArray(b)) {
    return a === b ? undefined : [path, a, b];
  }
  const [ofA, ofB] = [new Map(Object.entries(a)), new Map(Object.entries(b))];
  for (const name of new Set([...ofA.keys(), ...ofB.keys()])) {
    const step = Array.isArray(a) ? `[${name}]` : `.${name}`;
    const found = firstDifference(path + step, ofA.get(name), ofB.get(name));
    if (found !== undefined) return found;
  }
  return undefined;
}
