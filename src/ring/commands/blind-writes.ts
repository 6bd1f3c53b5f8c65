// What the outcome of a write depends on.

import { latin1 } from "../../base/latin1.ts";
import type { Command } from "../../store/commands/command.ts";

/** A command as a ring sees it. */
type Seen = { readonly command: Pick<Command, "ring"> };

/**
 * Whether a write replaces what is there without looking at it: any replica may run it. HSET and
 * its kind do look: at the type of the key, and for their reply at the fields.
 */
export function isBlind({ command: { ring } }: Seen, args: readonly Uint8Array[]): boolean {
  if (ring?.leaves !== "replaced" || ring.looks === true) return false;
  const { looks } = ring;
  return looks === undefined || !args.slice(3).some((one) => looks.includes(wordOf(one)));
}

/** Whether a write leaves nothing, whatever is there. */
export const isRemoval = ({ command }: Seen): boolean => command.ring?.leaves === "removed";

/** Longest option that a write can have. */
const MAX_WORD_BYTES = 16;

function wordOf(argument: Uint8Array): string {
  return argument.length > MAX_WORD_BYTES ? "" : latin1(argument).toLowerCase();
}
