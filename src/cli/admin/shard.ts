// Implements `ringlet shard`, which shows and splits the strict shards of a running cluster.

import { setTimeout as sleep } from "node:timers/promises";
import type { RingDescription } from "../../cluster/report/view.ts";
import type { DescribedShard, DescribedShards } from "../../group/status/described-shards.ts";
import { clientAddressOf } from "../../health/cluster-facts.ts";
import { reportOf } from "../connect/ask.ts";
import { type NodeSession, withSession } from "../connect/node-session.ts";
import { wrap } from "../output/wrap.ts";
import { CannotAskError, CannotManageError } from "../refusals.ts";
import { splitNote } from "../status/notes.ts";
import { shardsText } from "../status/shards.ts";
import type { ShardOptions } from "./shard-options.ts";

type ShardedRing = RingDescription & { readonly shards: DescribedShards };

/** The polling interval, and the minimum time between two lines of progress, in ms. */
const POLL_MS = 100;
const PROGRESS_MS = 2000;
/** How long the command waits for the leader of the new shard, in ms. */
const LEADER_MS = 30_000;

/**
 * Runs the command, and passes its output to `write`. Rejects with CannotManageError or
 * CannotAskError.
 */
export function shard(options: ShardOptions, write: (text: string) => void): Promise<void> {
  return withSession(options, (session) => run(session, options, write));
}

async function run(
  session: NodeSession,
  options: ShardOptions,
  write: (text: string) => void,
): Promise<void> {
  const say = (text: string) => write(`${wrap(text)}\n`);
  let ring = await ringAt(session);
  if (options.action !== "status") {
    const before = ring.shards.all.length;
    const words = options.action === "split" ? ["SPLIT", String(options.shard)] : ["CANCEL"];
    await session.manage(["RINGLET", "SHARD", ...words]);
    ring = await outcomeAt(session, before, say);
    say(outcomeText(options, before, ring.shards.all[before]));
  }
  const text = shardsText(ring, Date.now());
  write(options.action === "status" ? text.slice(1) : text);
}

/** `added` is the new shard, if there is one. Throws CannotManageError if the command has failed. */
function outcomeText(options: ShardOptions, number: number, added?: DescribedShard): string {
  if (options.action !== "split") {
    if (added === undefined) return "The split is cancelled. The shard has all its slots and keys.";
    throw new CannotManageError(`it is too late to cancel: shard ${number} has taken its slots`);
  }
  if (added !== undefined) {
    return `Shard ${options.shard} is split. The new shard ${number} has the slots ${added.slots}.`;
  }
  throw new CannotManageError(
    `the split was cancelled, by an operator or because a member of the new shard was down. Shard ${options.shard} still has all its slots and keys. See ringlet status, and try again`,
  );
}

/** Waits until the split has ended, and until the shard with the number `added` has a leader. */
async function outcomeAt(
  session: NodeSession,
  added: number,
  say: (text: string) => void,
): Promise<ShardedRing> {
  let said = { at: Number.NEGATIVE_INFINITY, text: "" };
  let endedAt: number | undefined;
  for (; ; await sleep(POLL_MS)) {
    const ring = await ringAt(session).catch((error: unknown) => {
      if (!(error instanceof CannotAskError)) throw error;
      const advice = "The split continues without this command: see ringlet shard status";
      throw new CannotAskError(`${error.message}. ${advice}`, { cause: error });
    });
    const now = performance.now();
    if (ring.shards.split === undefined) {
      endedAt ??= now;
      if (ring.shards.all[added]?.keys !== null || now - endedAt > LEADER_MS) return ring;
      continue;
    }
    const text = splitNote(ring.shards.split, (address) => clientAddressOf(ring, address));
    if (text === said.text || now - said.at < PROGRESS_MS) continue;
    said = { at: now, text };
    say(text);
  }
}

async function ringAt(session: NodeSession): Promise<ShardedRing> {
  const report = await reportOf(session);
  if ("members" in report && report.shards !== undefined)
    return { ...report, shards: report.shards };
  throw new CannotManageError(
    "members" in report
      ? "this cluster has no strict shards, and nothing was changed. Only a cluster that was created with --strict-shards, or with --members and --strict, can split. Create such a cluster, and copy the data with ringlet snapshot export and import"
      : `the node at ${report.at} is a standalone node, and nothing was changed. Only a cluster that was created with --members and --strict, or with --peers and --strict-shards, can split`,
  );
}
