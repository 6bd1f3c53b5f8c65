// Blocking commands (BLPOP, XREAD BLOCK and others) in a ring with Redis backends. The awaited data
// may arrive at any backend, so the node polls with the non-blocking form of the command.

import type { Backend } from "../../backend/backend.ts";
import { afterTimeout, type TimeoutRuntime } from "../../base/application-time.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { UNBLOCKED } from "../../engine/client.ts";
import { fitsArity } from "../../engine/command-table.ts";
import { integerOf } from "../../engine/encoded-replies.ts";
import type { KeyspaceCommand } from "../../ring/commands/local-commands.ts";
import { wrongArity } from "../../store/command.ts";

/** A blocking command, expressed as the non-blocking commands to poll with. */
export interface WaitingCommand {
  /** The commands to try in order, until one returns data. */
  readonly tries: readonly Try[];
  /** The timeout in ms. 0 waits forever. */
  readonly timeoutMs: number;
  /** For WAIT: poll until the reply is at least this integer. On timeout, return the last reply. */
  readonly atLeast?: number;
}

interface Try {
  /** The command name in lower case. */
  readonly name: string;
  readonly args: readonly Uint8Array[];
  /** The key to put in front of the result, as BLPOP does. */
  readonly key?: Uint8Array;
}

const TEXT = new TextEncoder();
const ASTERISK = 0x2a;
const MINUS = 0x2d;
const NEWEST = ["+", "-", "COUNT", "1"].map((word) => TEXT.encode(word));
/** The ID that replaces "$" for an empty stream, so that every entry counts as new. */
const FIRST_ID = TEXT.encode("0-0");
const NOTHING_CAME = { 2: TEXT.encode("*-1\r\n"), 3: TEXT.encode("_\r\n") } as const;

/** The prefixes of empty replies in RESP2 and RESP3. */
const NOTHINGS = ["$-1", "*-1", "*0", "_", "%0"];

export interface RingWaitParts {
  /** Runs a command for the client and resolves to its RESP reply. */
  readonly run: (name: string, args: readonly Uint8Array[]) => Promise<Uint8Array>;
  readonly codec: Backend["codec"];
  readonly runtime: TimeoutRuntime;
  readonly session: { readonly protocol: 2 | 3 };
  /** Returns the polling interval, in ms. */
  readonly blockedRetryMs: () => number;
}

/** A blocking command in progress. */
export class RingWait {
  readonly reply: Promise<Uint8Array>;
  readonly #parts: RingWaitParts;
  #ended: "timeout" | "error" | undefined;
  /** True when the timeout has passed. Unlike `#ended`, this does not skip the next poll. */
  #isDue = false;
  #wake: () => void = () => {};

  constructor(command: WaitingCommand, parts: RingWaitParts) {
    this.#parts = parts;
    const expire = () => {
      this.#isDue = true;
      this.#wake();
    };
    const { timeoutMs } = command;
    const timer = timeoutMs === 0 ? undefined : afterTimeout(parts.runtime, timeoutMs, expire);
    this.reply = this.#untilFound(command).finally(() => timer?.cancel());
  }

  /** Ends the wait, for CLIENT UNBLOCK or when the client disconnects. */
  end(reason: "timeout" | "error"): true {
    this.#ended = reason;
    this.#wake();
    return true;
  }

  async #untilFound({ tries, atLeast }: WaitingCommand): Promise<Uint8Array> {
    const { run, blockedRetryMs } = this.#parts;
    const all = await Promise.all(tries.map((each) => this.#withIds(each)));
    let last: Uint8Array = NOTHING_CAME[this.#parts.session.protocol];
    for (;;) {
      for (const each of all) {
        if (this.#ended !== undefined) break;
        const reply = await run(each.name, each.args);
        if (reply[0] === MINUS) return reply;
        if (atLeast !== undefined) last = reply;
        if (atLeast === undefined ? !isNothing(reply) : integerOf(reply) >= atLeast) {
          return replyOf(each, reply);
        }
      }
      if (this.#ended === "error") return TEXT.encode(`-${UNBLOCKED}\r\n`);
      if (this.#ended === "timeout" || this.#isDue) return last;
      await this.#pause(blockedRetryMs());
    }
  }

  /** Returns the command with each "$" replaced by the stream's current last ID. */
  async #withIds(each: Try): Promise<Try> {
    const args = [...each.args];
    for (const { key, at } of lastIdsOf(each)) {
      const { args: request } = tried("xrevrange", [key, ...NEWEST]);
      const reply = await this.#parts.run("xrevrange", request);
      const [entries] = this.#parts.codec.parseReplies(reply).values;
      const newest = entries?.type === "array" ? entries.items[0] : undefined;
      const id = newest?.type === "array" ? newest.items[0] : undefined;
      args[at] = id?.type === "bulk" ? id.bytes.slice() : FIRST_ID;
    }
    return { ...each, args };
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#parts.runtime.after(ms, resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

/** Parses a blocking command, or returns an error text. `args` must stay valid after the call. */
export function waitingCommand(
  { name, command }: KeyspaceCommand,
  args: readonly Uint8Array[],
): WaitingCommand | string {
  const { tries } = command.redisServer ?? {};
  if (tries === undefined) return ofStreams(name, args);
  if (!fitsArity(command, args.length)) return wrongArity(name).message;
  const isFirst = tries.timeout === "first";
  const rest = isFirst ? args.slice(2) : args.slice(1, -1);
  const timeoutMs = Number(optionText(isFirst ? args[1]! : args.at(-1)!)) * 1000;
  if (!Number.isFinite(timeoutMs)) return "ERR timeout is not a float or out of range";
  if (timeoutMs < 0) return "ERR timeout is negative";
  if (!tries.eachKey) return { timeoutMs, tries: [tried(tries.name, rest)] };
  return { timeoutMs, tries: rest.map((key) => ({ ...tried(tries.name, [key]), key })) };
}

/** Parses WAIT into a poll for the replicas of the written keys. */
export function waitForReplicas(
  args: readonly Uint8Array[],
  keys: readonly string[],
): WaitingCommand | string {
  const [atLeast, timeoutMs] = args.slice(1).map((argument) => Number(optionText(argument)));
  if (args.length !== 3) return wrongArity("wait").message;
  if (!Number.isSafeInteger(atLeast) || !Number.isSafeInteger(timeoutMs)) {
    return "ERR value is not an integer or out of range";
  }
  if (timeoutMs! < 0) return "ERR timeout is negative";
  return { atLeast: atLeast!, timeoutMs: timeoutMs!, tries: [tried("wait", keys.map(fromLatin1))] };
}

function ofStreams(name: string, args: readonly Uint8Array[]): WaitingCommand | string {
  const at = args.findIndex((argument) => optionText(argument).toLowerCase() === "block");
  const timeoutMs = Number(optionText(args[at + 1] ?? new Uint8Array(0)));
  if (!Number.isSafeInteger(timeoutMs)) return "ERR timeout is not an integer or out of range";
  if (timeoutMs < 0) return "ERR timeout is negative";
  const rest = [...args.slice(1, at), ...args.slice(at + 2)];
  return { timeoutMs, tries: [tried(name, rest)] };
}

/** Returns the streams for which XREAD has the ID "$", each with the index of that argument. */
function lastIdsOf({ name, args }: Try): { readonly key: Uint8Array; readonly at: number }[] {
  if (name !== "xread") return [];
  const first = args.findIndex((argument) => optionText(argument).toLowerCase() === "streams") + 1;
  const count = (args.length - first) / 2;
  return args.flatMap((argument, at) =>
    at >= first + count && optionText(argument) === "$" ? [{ key: args[at - count]!, at }] : [],
  );
}

/** Returns true if a reply is null or empty. */
function isNothing(reply: Uint8Array): boolean {
  const text = latin1(reply, 0, Math.min(reply.length, 4));
  return NOTHINGS.some((nothing) => text.startsWith(nothing));
}

/** Converts the reply of a poll into the reply of the blocking command. */
function replyOf({ key }: Try, reply: Uint8Array): Uint8Array {
  if (key === undefined) return reply;
  const head = TEXT.encode(`$${key.length}\r\n`);
  // A sorted set pop returns an array of member and score. A list pop returns a single element.
  const isPair = reply[0] === ASTERISK;
  const items = isPair ? reply.subarray(reply.indexOf(0x0a) + 1) : reply;
  return concat([TEXT.encode(isPair ? "*3\r\n" : "*2\r\n"), head, key, TEXT.encode("\r\n"), items]);
}

const tried = (name: string, rest: readonly Uint8Array[]): Try => ({
  name,
  args: [TEXT.encode(name), ...rest],
});

/** Decodes an option or number, which never needs more than 64 bytes. */
const optionText = (bytes: Uint8Array): string => latin1(bytes, 0, Math.min(bytes.length, 64));
