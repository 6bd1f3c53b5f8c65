// Runs commands that scan the elements of one key, such as HSCAN, on the backend. It translates
// their cursors, which are valid only for the current run of this backend.

import { latin1 } from "../../../base/latin1.ts";
import { concat } from "../../../codec/concat.ts";
import { readCursor } from "../../../commands/scan-options.ts";
import { contentOf, errorReply, isError, itemsOf } from "../../../engine/encoded-replies.ts";
import { ListedArguments } from "../../../store/arguments.ts";
import { CommandError } from "../../../store/command.ts";
import type { Walker } from "../../../store/walker.ts";

/**
 * Runs a command whose argument at index `at` is a cursor. `query` sends the command to the
 * backend, and its rejections are passed on.
 */
export async function walkOn(
  walker: Walker,
  args: readonly Uint8Array[],
  at: number,
  query: (args: readonly Uint8Array[]) => Promise<Uint8Array>,
): Promise<Uint8Array> {
  let place: number;
  try {
    place = walker.placeOf(readCursor(new ListedArguments(args), at));
  } catch (error) {
    if (error instanceof CommandError) return errorReply(error.message);
    throw error;
  }
  const reply = await query(args.with(at, TEXT.encode(String(place))));
  if (isError(reply)) return reply;
  const [next, elements] = itemsOf(reply) as [Uint8Array, Uint8Array];
  const told = Number(latin1(contentOf(next)));
  if (told > MAX_PLACE) return errorReply(TOO_LARGE);
  const cursor = String(walker.cursor(told));
  return concat([TEXT.encode(`*2\r\n$${cursor.length}\r\n${cursor}\r\n`), elements]);
}

const TEXT = new TextEncoder();
const MAX_PLACE = 0xffff_ffff;
const TOO_LARGE =
  "ERR the backend returned a cursor above 2^32, which a ring cannot pass on: read the key directly from the backend";
