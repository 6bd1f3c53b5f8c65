// Parses keys that follow their count: numkeys key [key …].

import { counted } from "../base/find-keys.ts";
import { listOf } from "../base/list-of.ts";
import { type Call, CommandError, NO_KEYS, syntaxError } from "../store/command.ts";
import { readInteger } from "./parse.ts";

/** The key metadata of a command whose arguments start with numkeys. */
export const NUMBERED_KEYS = { keys: NO_KEYS, findKeys: counted(1) } as const;

/**
 * Parses a 64-bit integer of at least `least`. Large values are rounded. Throws "ERR `otherwise`".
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
 * Returns the argument indexes of the keys counted by argument 1, as in SINTERCARD, LMPOP and
 * ZMPOP. Throws `missing` if there are fewer keys.
 */
export function readKeys(call: Call, missing: () => CommandError = syntaxError): number[] {
  const count = readCount(call, 1, 1, "numkeys should be greater than 0");
  if (count > call.args.length - 2) throw missing();
  return listOf(count, (i) => 2 + i);
}
