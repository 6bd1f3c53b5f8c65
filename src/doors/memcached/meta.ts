// Parses and answers the meta commands mg, ms, md, ma and me. See doc/protocol.txt in memcached.

import { decodeBase64 } from "../../base/base64.ts";
import { latin1 } from "../../base/latin1.ts";
import type { MemcachedRequest } from "../../codec/memcached-message.ts";
import {
  type Item,
  type ItemOperation,
  type ItemOutcome,
  integerOf,
  type StoreMode,
  unsignedOf,
} from "../../store/items.ts";
import { factsOf } from "./command-facts.ts";

export type MetaRequest = Extract<
  MemcachedRequest,
  { readonly key: Uint8Array; readonly tokens: readonly string[] }
>;

/** A parsed meta command. */
export interface MetaCommand {
  readonly command: MetaRequest["command"];
  /** The decoded key. `keyText` is the key as the client wrote it. */
  readonly key: Uint8Array;
  readonly keyText: string;
  readonly operation: ItemOperation;
  readonly flags: readonly MetaFlag[];
  readonly isQuiet: boolean;
}

interface MetaFlag {
  readonly letter: string;
  readonly argument: string;
}

/**
 * The flags that every command accepts. As in memcached, a flag that does not apply to a command is
 * ignored, and so are P and L, which are meant for proxies. The flags for stale items, recaching and
 * hit tracking (I for ms and md, and N, R and h for mg) are not supported.
 */
const KNOWN = "bcfklOqstuvTCDFJLMP";
const KNOWN_BESIDE: Readonly<Record<MetaRequest["command"], string>> = {
  mg: "I",
  md: "NRh",
  me: "",
  ms: "NRh",
  ma: "INRh",
};

/** Flags whose argument is a 64-bit number. The flags in SECONDS take a time in seconds. */
const NUMBERS = "CDJ";
const SECONDS = "NRT";

const MODES: Readonly<Record<string, StoreMode>> = {
  S: "set",
  E: "add",
  A: "append",
  P: "prepend",
  R: "replace",
};
const COUNT_MODES: Readonly<Record<string, boolean>> = { I: false, "+": false, D: true, "-": true };

const MAX_SECONDS = Number.MAX_SAFE_INTEGER;

/** Parses a request. Returns the error line if the request is invalid. */
export function readMeta(request: MetaRequest): MetaCommand | string {
  const { command } = request;
  const flags: MetaFlag[] = [];
  // The only flag of me is b, and memcached ignores other words.
  const tokens = command === "me" ? request.tokens.filter((word) => word === "b") : request.tokens;
  for (const token of tokens) {
    const [letter, argument] = [token[0]!, token.slice(1)];
    if (!KNOWN.includes(letter) && !KNOWN_BESIDE[command].includes(letter)) {
      return refusal(command, "CLIENT_ERROR invalid flag");
    }
    if (flags.some((flag) => flag.letter === letter)) {
      return refusal(command, "CLIENT_ERROR duplicate flag");
    }
    flags.push({ letter, argument });
  }
  const has = (letter: string) => flags.find((flag) => flag.letter === letter);
  const key = has("b") === undefined ? request.key : decodeBase64(latin1(request.key));
  if (key === undefined || key.length === 0) {
    return refusal(command, "CLIENT_ERROR error decoding key");
  }
  for (const { letter, argument } of flags) {
    const wrong = wrongArgument(letter, argument);
    if (wrong !== undefined) return refusal(command, wrong);
  }
  const operation = operationOf(request, has);
  if (typeof operation === "string") return operation;
  const isQuiet = has("q") !== undefined;
  return { command, key, keyText: latin1(request.key), operation, flags, isQuiet };
}

/**
 * Returns memcached's error for a bad flag: `text` for mg and ms, and one generic error for md and
 * ma.
 */
function refusal(command: MetaRequest["command"], text: string): string {
  const isShort = (command === "md" || command === "ma") && text !== LONG_OPAQUE;
  return isShort ? "CLIENT_ERROR invalid or duplicate flag" : text;
}

/** Returns the error line for an invalid flag argument, or undefined if it is valid. */
function wrongArgument(letter: string, argument: string): string | undefined {
  if (NUMBERS.includes(letter)) {
    const isNumber = unsignedOf(argument) !== undefined;
    return isNumber ? undefined : "CLIENT_ERROR bad token in command line format";
  }
  if (SECONDS.includes(letter)) {
    const isSeconds = integerOf(argument) !== undefined;
    return isSeconds ? undefined : "CLIENT_ERROR bad token in command line format";
  }
  if (letter === "F") {
    const isFlags = unsignedOf(argument) !== undefined;
    return isFlags ? undefined : "CLIENT_ERROR bad command line format";
  }
  if (letter === "O" && argument.length > MAX_OPAQUE) return LONG_OPAQUE;
  if (letter === "M" && argument.length !== 1) return "CLIENT_ERROR incorrect length for M token";
  return undefined;
}

const LONG_OPAQUE = "CLIENT_ERROR opaque token too long";
/** Longest opaque token, in bytes. */
const MAX_OPAQUE = 31;

type Has = (letter: string) => MetaFlag | undefined;

function operationOf(request: MetaRequest, has: Has): ItemOperation | string {
  const seconds = (letter: string) =>
    optional(has(letter), (text) =>
      Math.max(-MAX_SECONDS, Math.min(Number(integerOf(text)), MAX_SECONDS)),
    );
  const number = (letter: string) => optional(has(letter), unsignedOf);
  const mode = has("M")?.argument;
  switch (request.command) {
    case "mg": {
      const exptime = seconds("T");
      return exptime === undefined ? { do: "read" } : { do: "touch", exptime };
    }
    case "me":
      return { do: "read" };
    case "md":
      return { do: "delete", cas: number("C") };
    case "ms": {
      const storeMode = mode === undefined ? "set" : MODES[mode];
      if (storeMode === undefined) return "CLIENT_ERROR invalid mode for ms M token";
      const extends_ = storeMode === "append" || storeMode === "prepend";
      return {
        do: "store",
        mode: storeMode,
        flags: Number(BigInt.asUintN(32, number("F") ?? 0n)),
        exptime: seconds("T") ?? 0,
        value: request.value,
        cas: number("C"),
        vivify: extends_ ? seconds("N") : undefined,
      };
    }
    case "ma": {
      const down = mode === undefined ? false : COUNT_MODES[mode];
      if (down === undefined) return "CLIENT_ERROR invalid mode for ma M token";
      const vivify = seconds("N");
      return {
        do: "count",
        down,
        delta: number("D") ?? 1n,
        cas: number("C"),
        exptime: seconds("T"),
        vivify: vivify === undefined ? undefined : { initial: number("J") ?? 0n, exptime: vivify },
      };
    }
  }
}

/** A reply line, optionally followed by a data block. */
export interface MetaAnswer {
  readonly line: string;
  readonly value?: Uint8Array | undefined;
}

/**
 * Builds the reply for an outcome, or returns undefined if quiet mode suppresses it. `now` is in ms
 * since the epoch.
 */
export function answerMeta(
  meta: MetaCommand,
  { status, item }: ItemOutcome,
  now: number,
): MetaAnswer | undefined {
  const { command, isQuiet } = meta;
  switch (status) {
    case "exists":
      return { line: `EX${returned(meta)}` };
    case "refused":
      return { line: `NS${returned(meta)}` };
    case "missing":
      if (isQuiet && command === "mg") return undefined;
      return { line: `${factsOf({ command }).does === "read" ? "EN" : "NF"}${returned(meta)}` };
    case "notANumber":
      return { line: "CLIENT_ERROR cannot increment or decrement non-numeric value" };
    case "tooLarge":
      return { line: "SERVER_ERROR object too large for cache" };
    case "done":
      break;
  }
  if (command === "me" && item !== undefined) return { line: debugLine(meta, item, now) };
  if (isQuiet && command !== "mg") return undefined;
  const mayReturn = command === "mg" || command === "ma";
  const wantsValue = mayReturn && meta.flags.some(({ letter }) => letter === "v");
  if (wantsValue && item !== undefined) {
    const { value } = item;
    return { line: `VA ${value.length}${returned(meta, item, now)}`, value };
  }
  return { line: `HD${returned(meta, item, now)}` };
}

/** Builds the reply to `me`, which shows an item's metadata. */
function debugLine({ keyText }: MetaCommand, item: Item, now: number): string {
  const { idleSeconds, cas, value } = item;
  const left = secondsLeft(item, now);
  return `ME ${keyText} exp=${left} la=${idleSeconds} cas=${cas} fetch=no cls=1 size=${value.length}`;
}

/** Returns the return flags of a reply, in the order of the request's flags. */
function returned(meta: MetaCommand, item?: Item, now = 0): string {
  let text = "";
  for (const { letter, argument } of meta.flags) {
    switch (letter) {
      case "O":
        text += ` O${argument}`;
        break;
      case "k":
        text += ` k${meta.keyText}${meta.flags.some((flag) => flag.letter === "b") ? " b" : ""}`;
        break;
      default:
        if (item !== undefined) text += ofItem(meta, letter, item, now);
    }
  }
  return text;
}

function ofItem({ command }: MetaCommand, letter: string, item: Item, now: number): string {
  switch (letter) {
    case "c":
      return ` c${item.cas}`;
    case "f":
      return command === "mg" ? ` f${item.flags}` : "";
    case "l":
      return command === "mg" ? ` l${item.idleSeconds}` : "";
    case "s":
      return command === "mg" ? ` s${item.value.length}` : "";
    case "t":
      return returnsTtl(command) ? ` t${secondsLeft(item, now)}` : "";
    default:
      return "";
  }
}

const returnsTtl = (command: string) => command === "mg" || command === "ma";

/** Returns the seconds until an item expires, or -1 if it never does. */
function secondsLeft({ expiry }: Item, now: number): number {
  return expiry === 0 ? -1 : Math.max(0, Math.ceil((expiry - now) / 1000));
}

function optional<T>(flag: MetaFlag | undefined, read: (text: string) => T): T | undefined {
  return flag === undefined ? undefined : read(flag.argument);
}
