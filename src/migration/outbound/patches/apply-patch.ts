// Applies the changes of a large key to its copy on the target.

import { MigrationError } from "../../../backup/migration-errors.ts";
import type { RespValue } from "../../../codec/resp-value.ts";
import type { Words } from "../../../native-snapshot/commands/command-words.ts";
import { numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import { type SideConnection, Unavailable } from "../side-connection.ts";
import type { Patch } from "./journals.ts";
import { type PatchedKey, PatchFailed } from "./patcher.ts";

const PIPELINE_COMMANDS = 2000;

/**
 * Resolves to false if the key must be copied whole, which also reports a lasting refusal. The key's
 * database must be selected. Adds its commands to `sent`. Rejects with Unavailable.
 */
export async function applyPatch(
  node: SideConnection,
  patched: Omit<PatchedKey, "run">,
  { copy, changes, expiry }: Patch,
  sent: Words[],
): Promise<boolean> {
  const { key } = patched;
  const run = async (commands: readonly Words[]) => {
    const replies: RespValue[] = [];
    for (const command of commands) sent.push(command);
    for (let at = 0; at < commands.length; at += PIPELINE_COMMANDS) {
      replies.push(...(await node.pipeline(commands.slice(at, at + PIPELINE_COMMANDS))));
    }
    return replies;
  };
  try {
    if (changes === undefined) return false;
    // The target may have expired the key before the source extended it, and must not do so now.
    if (copy.expiry !== "0" && numberOf((await run([["PERSIST", key]]))[0]) === 0) return false;
    copy.expiry = (await copy.patcher.apply(changes, { ...patched, run })) ?? expiry;
    if (copy.expiry !== "0") await run([["PEXPIREAT", key, copy.expiry]]);
    return true;
  } catch (error) {
    // The client refuses a command that exceeds the limits of the node, and stays open.
    const isTooLong = error instanceof Unavailable && error.cause && !node.client.isClosed;
    if (error instanceof PatchFailed || error instanceof MigrationError || isTooLong) return false;
    throw error;
  }
}
