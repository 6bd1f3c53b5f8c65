// Commands that wait until there is something (BLPOP, XREAD with BLOCK …), in a ring whose nodes have servers behind them: what they wait
// for may come to any of these servers, so the same without waiting is tried again and again.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { concat } from "../../codec/concat.ts";
import { UNBLOCKED } from "../../engine/client.ts";
import { fitsArity } from "../../engine/command-table.ts";
import type { KeyspaceCommand } from "../../ring/commands/local-commands.ts";
import { integerOf } from "../../ring/commands/reply-parts.ts";
import type { Backend } from "../../store/backend/backend.ts";
import { wrongArity } from "../../store/commands/command.ts";

/** A command that waits, as what is tried in its place. */
export interface WaitingCommand {
  /** In their order, until one gets something. */
  readonly tries: readonly Try[];
  /** 0: for ever. */
  readonly timeoutMs: number;
  /** It waits for an integer from this on, and gets the last one when it has waited long enough. */
  readonly atLeast?: number;
}

interface Try {
  /** In lower case. */
  readonly name: string;
  readonly args: readonly Uint8Array[];
  /** What the client gets before the reply, whose items it is one of. */
  readonly key?: Uint8Array;
}

const TEXT = new TextEncoder();
const ASTERISK = 0x2a;
const MINUS = 0x2d;
const NEWEST = ["+", "-", "COUNT", "1"].map((word) => TEXT.encode(word));
/** What comes after the beginning of a stream without entries is all of it. */
const FIRST_ID = TEXT.encode("0-0");
const NOTHING_CAME = { 2: TEXT.encode("*-1\r\n"), 3: TEXT.encode("_\r\n") } as const;

/** How replies of both protocols begin that say that there was nothing. */
const NOTHINGS = ["$-1", "*-1", "*0", "_", "%0"];

export interface RingWaitParts {
  /** Runs a command of the client; its reply in RESP. */
  readonly run: (name: string, args: readonly Uint8Array[]) => Promise<Uint8Array>;
  readonly codec: Backend["codec"];
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly session: { readonly protocol: 2 | 3 };
  /** How often what a command waits for is looked for, in ms. */
  readonly blockedRetryMs: () => number;
}

/** A command that waits. */
export class RingWait {
  readonly reply: Promise<Uint8Array>;
  readonly #parts: RingWaitParts;
  #ended: "timeout" | "error" | undefined;
  #wake: () => void = () => {};

  constructor(command: WaitingCommand, parts: RingWaitParts) {
    this.#parts = parts;
    this.reply = this.#untilFound(command);
  }

  /** CLIENT UNBLOCK, or the client is gone: it waits no more. */
  end(reason: "timeout" | "error"): true {
    this.#ended = reason;
    this.#wake();
    return true;
  }

  async #untilFound({ tries, timeoutMs, atLeast }: WaitingCommand): Promise<Uint8Array> {
    const { run, runtime, blockedRetryMs } = this.#parts;
    const end = timeoutMs === 0 ? Number.POSITIVE_INFINITY : runtime.monotonic() + timeoutMs;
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
      const leftMs = end - runtime.monotonic();
      if (this.#ended === "error") return TEXT.encode(`-${UNBLOCKED}\r\n`);
      if (this.#ended === "timeout" || leftMs <= 0) return last;
      await this.#pause(Math.min(leftMs, blockedRetryMs()));
    }
  }

  /** The same with the newest ids of streams in the place of "$". */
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

/** Reads a command that waits; its arguments must outlive the call. A text: what is wrong with it. */
export function waitingCommand(
  { name, command }: KeyspaceCommand,
  args: readonly Uint8Array[],
): WaitingCommand | string {
  const { tries } = command.redisServer ?? {};
  if (tries === undefined) return ofStreams(name, args);
  if (!fitsArity(command, args.length)) return wrongArity(name).message;
  const isFirst = tries.timeout === "first";
  const rest = isFirst ? args.slice(2) : args.slice(1, -1);
  const timeoutMs = Number(textOf(isFirst ? args[1]! : args.at(-1)!)) * 1000;
  if (!Number.isFinite(timeoutMs)) return "ERR timeout is not a float or out of range";
  if (timeoutMs < 0) return "ERR timeout is negative";
  if (!tries.eachKey) return { timeoutMs, tries: [tried(tries.name, rest)] };
  return { timeoutMs, tries: rest.map((key) => ({ ...tried(tries.name, [key]), key })) };
}

/** WAIT, for keys that were written. */
export function waitForReplicas(
  args: readonly Uint8Array[],
  keys: readonly string[],
): WaitingCommand | string {
  const [atLeast, timeoutMs] = args.slice(1).map((argument) => Number(textOf(argument)));
  if (args.length !== 3) return wrongArity("wait").message;
  if (!Number.isSafeInteger(atLeast) || !Number.isSafeInteger(timeoutMs)) {
    return "ERR value is not an integer or out of range";
  }
  if (timeoutMs! < 0) return "ERR timeout is negative";
  return { atLeast: atLeast!, timeoutMs: timeoutMs!, tries: [tried("wait", keys.map(fromLatin1))] };
}

function ofStreams(name: string, args: readonly Uint8Array[]): WaitingCommand | string {
  const at = args.findIndex((argument) => textOf(argument).toLowerCase() === "block");
  const timeoutMs = Number(textOf(args[at + 1] ?? new Uint8Array(0)));
  if (!Number.isSafeInteger(timeoutMs)) return "ERR timeout is not an integer or out of range";
  if (timeoutMs < 0) return "ERR timeout is negative";
  const rest = [...args.slice(1, at), ...args.slice(at + 2)];
  return { timeoutMs, tries: [tried(name, rest)] };
}

/** The keys of an XREAD that is to tell what comes after its beginning ("$"), with the place of each among its arguments. */
function lastIdsOf({ name, args }: Try): { readonly key: Uint8Array; readonly at: number }[] {
  if (name !== "xread") return [];
  const first = args.findIndex((argument) => textOf(argument).toLowerCase() === "streams") + 1;
  const count = (args.length - first) / 2;
  return args.flatMap((argument, at) =>
    at >= first + count && textOf(argument) === "$" ? [{ key: args[at - count]!, at }] : [],
  );
}

/** Whether a reply says that there was nothing. */
function isNothing(reply: Uint8Array): boolean {
  const text = latin1(reply, 0, Math.min(reply.length, 4));
  return NOTHINGS.some((nothing) => text.startsWith(nothing));
}

/** The reply of a command that waited, made of that of a try. */
function replyOf({ key }: Try, reply: Uint8Array): Uint8Array {
  if (key === undefined) return reply;
  const head = TEXT.encode(`$${key.length}\r\n`);
  // A member with its score comes as two items of an array, an element by itself.
  const isPair = reply[0] === ASTERISK;
  const items = isPair ? reply.subarray(reply.indexOf(0x0a) + 1) : reply;
  return concat([TEXT.encode(isPair ? "*3\r\n" : "*2\r\n"), head, key, TEXT.encode("\r\n"), items]);
}

const tried = (name: string, rest: readonly Uint8Array[]): Try => ({
  name,
  args: [TEXT.encode(name), ...rest],
});

/** Arguments that are words or numbers are short. */
const textOf = (bytes: Uint8Array): string => latin1(bytes, 0, Math.min(bytes.length, 64));
