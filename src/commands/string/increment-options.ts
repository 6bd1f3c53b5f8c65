// Parses the options of INCREX.

import type { Arguments } from "../../store/arguments.ts";
import { type Call, CommandError, syntaxError } from "../../store/command.ts";
import { isBelow, isInfinite, LARGEST, type LongDouble, negate } from "../long-double.ts";
import { readExpiry, readFloat, readInteger } from "../parse.ts";
import { EXPIRY_FORMS } from "./options.ts";

/** An increment, and the inclusive bounds of the result. */
export interface Bounded<Value> {
  readonly by: Value;
  readonly lower: Value;
  readonly upper: Value;
}

export interface IncrementOptions {
  readonly step: (Bounded<bigint> & { isFloat: false }) | (Bounded<LongDouble> & { isFloat: true });
  /** True to limit the result to the bounds, instead of refusing the increment. */
  readonly saturates: boolean;
  /** The new expiry in its stored form, 0 for PERSIST, or undefined to leave it unchanged. */
  readonly expiry: number | undefined;
  /** ENX: an existing expiry stays. */
  readonly keepsExpiry: boolean;
}

/** The argument indexes of the bounds that were given. */
interface Bounds {
  lbound?: number;
  ubound?: number;
}

/** Throws CommandError. Each option may be given once. */
export function readIncrementOptions(call: Call): IncrementOptions {
  const { args } = call;
  const bounds: Bounds = {};
  let by: bigint | LongDouble | undefined;
  let expiryAt: number | undefined;
  let saturates = false;
  let persists = false;
  let keepsExpiry = false;
  for (let at = 2; at < args.length; at++) {
    const word = args.word(at);
    const hasExpiry = persists || expiryAt !== undefined;
    if (word === "saturate" && !saturates) saturates = true;
    else if (word === "enx" && !keepsExpiry && !persists) keepsExpiry = true;
    else if (word === "persist" && !hasExpiry && !keepsExpiry) persists = true;
    else if (++at === args.length) throw syntaxError();
    else if (word === "byint" && by === undefined) by = integerAt(args, at, "Increment");
    else if (word === "byfloat" && by === undefined) by = floatIncrementAt(args, at);
    else if ((word === "lbound" || word === "ubound") && !(word in bounds)) bounds[word] = at;
    else if (EXPIRY_FORMS.has(word) && !hasExpiry) expiryAt = at;
    else throw syntaxError();
  }
  const step =
    typeof by === "object" ? floatStep(args, by, bounds) : integerStep(args, by ?? 1n, bounds);
  if (expiryAt === undefined) {
    if (keepsExpiry) throw new CommandError("ERR ENX flag requires an expiration");
    return { step, saturates, expiry: persists ? 0 : undefined, keepsExpiry };
  }
  const expiry = readExpiry(call, expiryAt, EXPIRY_FORMS.get(args.word(expiryAt - 1))!);
  return { step, saturates, expiry, keepsExpiry };
}

function integerStep(args: Arguments, by: bigint, { lbound, ubound }: Bounds) {
  const lower = lbound === undefined ? -(2n ** 63n) : integerAt(args, lbound, "LBOUND");
  const upper = ubound === undefined ? 2n ** 63n - 1n : integerAt(args, ubound, "UBOUND");
  if (upper < lower) throw reversedBounds();
  return { isFloat: false, by, lower, upper } as const;
}

function floatStep(args: Arguments, by: LongDouble, { lbound, ubound }: Bounds) {
  const lower = lbound === undefined ? negate(LARGEST) : floatAt(args, lbound, "LBOUND");
  const upper = ubound === undefined ? LARGEST : floatAt(args, ubound, "UBOUND");
  if (isBelow(upper, lower)) throw reversedBounds();
  return { isFloat: true, by, lower, upper } as const;
}

function floatIncrementAt(args: Arguments, index: number): LongDouble {
  const by = floatAt(args, index, "Increment");
  if (isInfinite(by)) throw new CommandError("ERR BYFLOAT increment cannot be Infinity");
  return by;
}

const integerAt = (args: Arguments, index: number, name: string) =>
  readInteger(args, index, () => new CommandError(`ERR ${name} is not an integer or out of range`));

const floatAt = (args: Arguments, index: number, name: string) =>
  readFloat(args, index, () => new CommandError(`ERR ${name} is not a valid float`));

const reversedBounds = () => new CommandError("ERR LBOUND can't be greater than UBOUND");
