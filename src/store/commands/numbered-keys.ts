// Keys behind their number: numkeys key [key …].

import { type Call, CommandError, NO_KEYS, syntaxError } from "./command.ts";
import { readInteger } from "./parse.ts";
import { counted } from "./server-only/find-keys.ts";

/** The facts of a command that begins with its keys. */
export const NUMBERED_KEYS = { keys: NO_KEYS, findKeys: counted(1) } as const;

/**
 * An argument that is a whole number from `least` on, up to 64 bits; a large one is rounded. Throws
 * "ERR `otherwise`".
 */
export function readCount(
  { args }: Pick<Call, "args">,
  index: number,
  least: 0 | 1,
  otherwise: string,
): number {
  const error = () => new CommandError(`ERR ${otherwise}`);
  const count = Number(readInteger(args, index, error));
  if (count < least) throw error();
  return count;
}

/**
 * The indexes of the keys whose number is argument 1, as SINTERCARD, LMPOP and ZMPOP read them;
 * `missing`: the error where there are fewer.
 */
export function readKeys(call: Call, missing: () => CommandError = syntaxError): number[] {
  const count = readCount(call, 1, 1, "numkeys should be greater than 0");
  if (count > call.args.length - 2) throw missing();
  return Array.from({ length: count }, (_, i) => 2 + i);
}
