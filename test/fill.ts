/**
 * Fills a node until it refuses writes, and checks later that it has every write it acknowledged.
 */
import { unfriendlyText } from "./unfriendly-data.ts";
import type { Decoded } from "./unit/store/decode-reply.ts";

export type Command = readonly (string | number)[];
/** Sends commands in one pipeline, and returns their replies as text. Errors start with "-". */
export type Send = (commands: readonly Command[]) => Promise<readonly string[]>;

/** A command, and the reply that proves that a write is stored. */
export interface Proof {
  readonly command: Command;
  readonly reply: string;
}

interface Write {
  readonly command: Command;
  proof(reply: string): Proof;
}

const write = (command: Command, proof: (reply: string) => [Command, unknown]): Write => ({
  command,
  proof: (reply) => {
    const [check, expected] = proof(reply);
    return { command: check, reply: String(expected) };
  },
});

/** Functions that build write number `n` for each shape. Collections are stored at `key`. */
const WRITES = {
  string: (n, _, value) => write(["SET", `s${n}`, value], () => [["GET", `s${n}`], value]),
  sparse: (n, _, { length }) =>
    write(["SETRANGE", `r${n}`, length, "x"], () => [["STRLEN", `r${n}`], length + 1]),
  append: (_, key, value) =>
    write(["APPEND", key, value], (length) => [
      ["GETRANGE", key, +length - value.length, +length - 1],
      value,
    ]),
  hash: (n, key, value) => write(["HSET", key, n, value], () => [["HGET", key, n], value]),
  list: (_, key, value) =>
    write(["RPUSH", key, value], (length) => [["LINDEX", key, +length - 1], value]),
  set: (_, key, value) => write(["SADD", key, value], () => [["SISMEMBER", key, value], 1]),
  zset: (n, key, value) => write(["ZADD", key, n, value], () => [["ZSCORE", key, value], n]),
  stream: (n, key, value) =>
    write(["XADD", key, `${n}-1`, "f", value], () => [
      ["XRANGE", key, `${n}-1`, `${n}-1`],
      `${n}-1,f,${value}`,
    ]),
} satisfies Record<string, (n: number, key: string, value: string) => Write>;

export type Shape = keyof typeof WRITES;
export const SHAPES = Object.keys(WRITES) as Shape[];

export interface Load {
  readonly shape: Shape;
  readonly valueBytes: number;
  /** The number of collections. */
  readonly keys: number;
  /** Commands per pipeline. */
  readonly pipeline: number;
}

/**
 * Writes until a pipeline is refused with OOM. Returns a proof for each acknowledged write. Up to
 * `mostUnknown` writes may end with an unknown outcome before that.
 */
export async function fill(
  send: Send,
  { shape, valueBytes, keys, pipeline }: Load,
  mostUnknown = 0,
): Promise<Proof[]> {
  const proofs: Proof[] = [];
  const padding = unfriendlyText(shape, valueBytes);
  let unknown = 0;
  for (let next = 1; ; next += pipeline) {
    const writes = Array.from({ length: pipeline }, (_, index) => {
      const n = next + index;
      return WRITES[shape](n, `${shape}${n % keys}`, `${n}:`.padEnd(valueBytes, padding));
    });
    const replies = await send(writes.map(({ command }) => command));
    for (const [index, reply] of replies.entries()) {
      if (!reply.startsWith("-")) proofs.push(writes[index]!.proof(reply));
      else if (reply.endsWith("the outcome of the write is unknown") && unknown < mostUnknown)
        unknown++;
      else if (!reply.startsWith("-OOM")) throw new Error(`write ${next + index}: ${reply}`);
    }
    if (replies.some((reply) => reply.startsWith("-OOM"))) return proofs;
  }
}

/** Returns how many of the acknowledged writes are missing. */
export async function countMissing(send: Send, proofs: readonly Proof[]): Promise<number> {
  let missing = 0;
  for (let at = 0; at < proofs.length;) {
    const some: Proof[] = [];
    for (let bytes = 0; at < proofs.length && bytes < 256 * 1024; at++) {
      some.push(proofs[at]!);
      bytes += 100 + Math.max(proofs[at]!.reply.length, proofs[at]!.command.join().length);
    }
    const replies = await send(some.map(({ command }) => command));
    missing += some.filter(({ reply }, index) => replies[index] !== reply).length;
  }
  return missing;
}

/** Formats a decoded reply for a Send. */
export const replyText = (reply: Decoded): string =>
  typeof reply === "object" && reply !== null && "error" in reply
    ? `-${reply.error}`
    : String(reply);
