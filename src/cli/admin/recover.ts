// Implements `ringlet recover`, which plans and carries out the recovery from a permanent loss of
// members.

import { setTimeout as sleep } from "node:timers/promises";
import { RECOVER_FLAGS } from "../arguments/flags.ts";
import { type GivenFlags, UsageError } from "../arguments/given.ts";
import { readNodeAccess } from "../connect/node-access.ts";
import { NodeSession, replyText } from "../connect/node-session.ts";
import { CannotAskError, CannotManageError } from "../refusals.ts";
import { listOf, type MemberOptions, wrapLines } from "./member.ts";

/** The interval at which a confirmed recovery is advanced, in ms. */
const POLL_MS = 250;

/** Reads the options. Throws UsageError. */
export function readRecover(given: GivenFlags): MemberOptions {
  const [, lost, by, confirm, acceptsLoss] = RECOVER_FLAGS;
  const names = listOf("lost", given, lost);
  const id = given.last(confirm)?.value.trim().toLowerCase();
  if (names.length === 0 && id === undefined) {
    throw new UsageError(
      "ringlet recover: specify the machines or the datacenter that are permanently lost: --lost 10.0.0.2,10.0.0.3",
    );
  }
  const words = [
    ...names,
    ...listOf("by", given, by),
    ...(id === undefined ? [] : ["confirm", id]),
    ...(given.last(acceptsLoss) === undefined ? [] : [acceptsLoss.name]),
  ];
  return { ...readNodeAccess(given), words: ["recover", ...words] };
}

/**
 * Runs the command until the recovery is complete, and passes its output to `write`. Rejects with
 * CannotManageError or CannotAskError.
 */
export async function recover(
  options: MemberOptions,
  write: (text: string) => void,
): Promise<void> {
  // One connection stays with one member, even on the shared port of --members.
  const session = await NodeSession.open(options);
  try {
    for (let said = ""; ; await sleep(POLL_MS)) {
      const reply = await session.manage(["RINGLET", "MEMBER", ...options.words]);
      const [state, text = ""] = (reply as readonly unknown[]).map(replyText);
      if (state !== "waiting") return write(wrapLines(text));
      if (text !== said) write(wrapLines(`Recovering: ${text}.`));
      said = text;
    }
  } catch (error) {
    if (!(error instanceof CannotAskError)) throw error;
    const advice = "To continue, repeat this command at any survivor";
    throw new CannotManageError(`${error.message}. ${advice}`, { cause: error });
  } finally {
    session.close();
  }
}
