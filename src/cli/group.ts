// Implements `ringlet group`, which shows or changes the voters and leader of a Raft group through
// any member.

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { loadCodec } from "../runtime/node/codec.ts";
import { askClient } from "./ask-client.ts";
import { PASSWORD_VARIABLE } from "./environment.ts";
import { GROUP_FLAGS } from "./flags.ts";
import { type GivenFlags, readHostPort, UsageError } from "./given.ts";
import { CannotManageError } from "./refusals.ts";

export interface GroupOptions {
  readonly node: HostPort;
  readonly password: string | undefined;
  /** Arguments of the RINGLET GROUP command. */
  readonly words: readonly string[];
}

/** The argument of RINGLET GROUP RECOVER that accepts the loss of writes. */
const ACCEPTS_LOSS = "accept-data-loss";
const ACTIONS_ON_MEMBERS = ["add", "remove", "lead"];

/** Reads the options of a valid subcommand, `action`. Throws UsageError. */
export function readGroup(action: string, given: GivenFlags): GroupOptions {
  const [node, group, member, acceptsLoss] = GROUP_FLAGS;
  const who = given.last(member);
  const isOnMember = ACTIONS_ON_MEMBERS.includes(action);
  if (isOnMember && who === undefined) {
    throw new UsageError(
      `ringlet group ${action}: give --member, as shown by \`ringlet group status\``,
    );
  }
  return {
    node: readHostPort(given.lastOrDefault(node)),
    password: given.variable(PASSWORD_VARIABLE)?.value,
    words: [
      action,
      ...(isOnMember ? [who!.value] : []),
      given.lastOrDefault(group).value,
      ...(action === "recover" && given.last(acceptsLoss) !== undefined ? [ACCEPTS_LOSS] : []),
    ],
  };
}

/**
 * Runs the command and resolves to its output. Rejects with CannotManageError or CannotAskError.
 */
export async function group({ node, password, words }: GroupOptions): Promise<string> {
  const command = ["RINGLET", "GROUP", ...words];
  const reply = await askClient(node, command, { codec: loadCodec(), password });
  if (reply instanceof RingletError) {
    throw new CannotManageError(reply.message, { cause: reply });
  }
  const lines = Array.isArray(reply) ? reply : [reply];
  return lines.map((line) => `${textOf(line)}\n`).join("");
}

const textOf = (line: unknown): string =>
  line instanceof Uint8Array ? new TextDecoder().decode(line) : String(line);
