// Runs the commands that `ringlet cli` reads from a pipe or file, one per line.

import { CannotAskError } from "../refusals.ts";
import { type Args, keyword } from "./client-state.ts";
import { argumentsOf, inUtf8, linesOf } from "./input.ts";
import type { Output } from "./output.ts";
import type { Session } from "./session.ts";

/**
 * Resolves to the exit code. As in redis-cli, the script continues after an error. It stops if the
 * remaining commands could run in the wrong database, or as an incomplete transaction.
 */
export async function runScript(session: Session, output: Output): Promise<number> {
  let [number, code] = [1, 0];
  try {
    for await (const line of linesOf(inUtf8(process.stdin))) {
      const args = argumentsOf(line, session.state.isInTransaction);
      if (args instanceof Error) {
        output.note(`line ${number}: ${args.message}`);
        code = 1;
      } else if (/^(?:quit|exit)$/.test(keyword(args))) break;
      else if (args.length > 0 && !(await session.run(args))) {
        code = 1;
        if (isPrerequisite(args) && !session.state.queued) {
          throw new CannotAskError(`${keyword(args).toUpperCase()} has failed`);
        }
      }
      number++;
    }
  } catch (error) {
    if (!(error instanceof CannotAskError)) throw error;
    output.note(`stopped at line ${number}: ${error.message}`);
    return 1;
  }
  if (session.state.queued === undefined) return code;
  output.note("the input ends without EXEC, so its last transaction was discarded");
  return 1;
}

/** Returns true if later commands must not run after this command has failed. */
export const isPrerequisite = (args: Args): boolean =>
  /^(?:select|multi|watch)$/.test(keyword(args));
