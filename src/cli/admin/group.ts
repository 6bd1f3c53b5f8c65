// Implements `ringlet group`, which shows or changes the voters and leader of a Raft group through
// any member.

import { RingletError } from "../../base/errors.ts";
import type { Reply } from "../../client/plain-reply.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { DEFAULT_GROUP, STRICT_GROUP } from "../../group/default-group.ts";
import type { DescribedGroupMember } from "../../group/status/described-group.ts";
import { GROUP_FLAGS } from "../arguments/flags.ts";
import { type GivenFlags, UsageError } from "../arguments/given.ts";
import { type NodeAccess, readNodeAccess } from "../connect/node-access.ts";
import { type NodeSession, replyText, withSession } from "../connect/node-session.ts";
import { CannotManageError, LoginRefusedError } from "../refusals.ts";

export interface GroupOptions extends NodeAccess {
  readonly action: string;
  /** The member to add, remove or make the leader. */
  readonly member: string | undefined;
  /** The name of the group. Undefined if the command should find the group. */
  readonly group: string | undefined;
  readonly acceptsLoss: boolean;
}

/** The argument of RINGLET GROUP RECOVER that accepts the loss of writes. */
const ACCEPTS_LOSS = "accept-data-loss";
const ACTIONS_ON_MEMBERS = ["add", "remove", "lead"];
const NO_SUCH_GROUP = /^ERR there is no group /;

/** Reads the options of a valid subcommand, `action`. Throws UsageError. */
export function readGroup(action: string, given: GivenFlags): GroupOptions {
  const [, group, member, acceptsLoss] = GROUP_FLAGS;
  const who = given.last(member);
  const isOnMember = ACTIONS_ON_MEMBERS.includes(action);
  if (isOnMember && who === undefined) {
    throw new UsageError(
      `ringlet group ${action}: give --member, as shown by \`ringlet group status\``,
    );
  }
  return {
    ...readNodeAccess(given),
    action,
    member: isOnMember ? who!.value : undefined,
    group: given.last(group)?.value,
    acceptsLoss: action === "recover" && given.last(acceptsLoss) !== undefined,
  };
}

/**
 * Runs the command and resolves to its output. `note` receives remarks that are not part of the
 * output. Rejects with CannotManageError or CannotAskError.
 */
export async function group(options: GroupOptions, note: (text: string) => void): Promise<string> {
  const { action, member, acceptsLoss } = options;
  return withSession(options, async (session) => {
    const name = options.group ?? (await findGroup(session, options, note));
    const owners = name === STRICT_GROUP ? await ownersOf(session) : [];
    const named = owners.find(({ address }) => address === member?.trim())?.place ?? member;
    const reply = await askGroup(session, [
      action,
      ...(named === undefined ? [] : [named]),
      name,
      ...(acceptsLoss ? [ACCEPTS_LOSS] : []),
    ]);
    const lines = Array.isArray(reply) ? reply : [reply];
    return lines.map((line) => `${withAddresses(replyText(line), owners)}\n`).join("");
  }).catch((error: unknown) => {
    if (!(error instanceof LoginRefusedError)) throw error;
    throw new CannotManageError(error.reply.message, { cause: error.reply });
  });
}

/** Returns the members of the strict group under the autopilot, which operators know by address. */
async function ownersOf(session: NodeSession): Promise<readonly DescribedGroupMember[]> {
  const reply = await session.ask(["RINGLET", "DESCRIBE"]);
  // An ACL user may be allowed only RINGLET GROUP.
  if (reply instanceof RingletError) return [];
  const { autopilot, strict }: RingDescription = JSON.parse(replyText(reply));
  return (autopilot && strict?.members) ?? [];
}

const withAddresses = (line: string, owners: readonly DescribedGroupMember[]): string =>
  line.replace(/[^\s:,]+/g, (word) => owners.find(({ place }) => place === word)?.address ?? word);

/**
 * Returns the group of a command without --group: the default group of collections if the node has
 * it, and otherwise the group of the strict databases.
 */
async function findGroup(
  session: NodeSession,
  options: GroupOptions,
  note: (text: string) => void,
): Promise<string> {
  const hasStrict = await hasGroup(session, STRICT_GROUP);
  if (await hasGroup(session, DEFAULT_GROUP)) {
    if (hasStrict) {
      note(`this is the group "${DEFAULT_GROUP}". For the strict databases, add --group strict`);
    }
    return DEFAULT_GROUP;
  }
  if (!hasStrict) {
    throw new CannotManageError(
      `there is no group ${DEFAULT_GROUP} on this node, and it has no strict databases (--strict). A group is created when an application first uses a collection. For the health of the cluster, run ringlet status`,
    );
  }
  if (options.action !== "recover") return STRICT_GROUP;
  // Recovery can lose writes, so it never runs on a group that the operator may not have meant.
  throw new CannotManageError(
    `there is no group ${DEFAULT_GROUP} on this node, and nothing was changed. To recover the strict databases, add --group strict`,
  );
}

async function hasGroup(session: NodeSession, name: string): Promise<boolean> {
  try {
    await askGroup(session, ["status", name]);
    return true;
  } catch (error) {
    if (error instanceof CannotManageError && NO_SUCH_GROUP.test(error.message)) return false;
    throw error;
  }
}

const askGroup = (session: NodeSession, words: readonly string[]): Promise<Reply> =>
  session.manage(["RINGLET", "GROUP", ...words]);
