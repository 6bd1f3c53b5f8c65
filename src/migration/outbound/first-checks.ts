// The checks before an outbound migration changes its target.

import { randomUUID } from "node:crypto";
import { MigrationError, targetNotEmpty } from "../../backup/migration-errors.ts";
import { awaitWritable, MARKER_KEY, requireNotRunning } from "../../backup/migration-marker.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { clockDifference } from "../../digest/difference-rules.ts";
import { itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { performance } from "../../runtime/node/real-time.ts";
import { identityOf } from "./members.ts";
import type { SideConnection } from "./side-connection.ts";
import type { RingletSource } from "./source.ts";
import type { CopyTarget } from "./target.ts";

/** Rejects with MigrationError or Unavailable. */
export async function checkSides(
  source: RingletSource,
  target: CopyTarget,
  replaces: boolean,
): Promise<void> {
  const { control } = target;
  // Later reads of the marker would take a refusal for a missing key.
  await control.pipeline([["PING"], ["HGETALL", MARKER_KEY], ["DBSIZE"]], /^WRONGTYPE /);
  if (await isSameStore(source, target)) {
    throw new MigrationError(
      "MIGRATION_BAD_TARGET",
      `the target at ${control.at} is the source itself, or a member of its cluster. Start new nodes for the target, and give one of them with --node`,
    );
  }
  const marker = await requireNotRunning(control);
  if (replaces && (await source.countAll()) === 0) {
    throw new MigrationError(
      "MIGRATION_BAD_SOURCE",
      `the source at ${source.node.at} has no keys, so --replace would only delete the data of the target at ${control.at}. Check that --from and --node are not swapped. If they are right, empty the target yourself, and leave out --replace`,
    );
  }
  if (!replaces) await requireEmpty(target, marker.state !== undefined);
  await noteClocks(source.node, control);
}

export async function requireEmpty(target: CopyTarget, hasMarker = false): Promise<void> {
  if ((await target.countData()) !== 0) throw targetNotEmpty(target.control.at, hasMarker);
}

async function isSameStore(source: RingletSource, target: CopyTarget): Promise<boolean> {
  const members = new Set(source.cluster?.members.map(identityOf));
  const isShared = target.cluster?.members.some((one) => one.epoch && members.has(identityOf(one)));
  if (isShared || target.identity === source.runId) return true;
  // A proxy can hide the identity of its server, but not a field that is written through it.
  const { control } = target;
  const field = `probe:${randomUUID()}`;
  await awaitWritable(control);
  await source.node.require("SELECT", 0);
  await control.require("HSET", MARKER_KEY, field, "");
  const found = source.node.require("HEXISTS", MARKER_KEY, field);
  return numberOf(await found.finally(() => control.require("HDEL", MARKER_KEY, field))) === 1;
}

async function noteClocks(source: SideConnection, target: SideConnection): Promise<void> {
  const startedAt = performance.now();
  const [ofSource, ofTarget] = await Promise.all([source, target].map(readTime));
  if (ofSource === undefined || ofTarget === undefined) return;
  const clocks = { original: ofSource, copy: ofTarget };
  const names = ["the source", "the target"] as const;
  const difference = clockDifference(clocks, names, performance.now() - startedAt);
  if (difference === undefined) return;
  source.progress.note(
    `warning: ${difference}, so keys expire that much ${ofTarget > ofSource ? "earlier" : "later"} on the target. Correct the clock, and start the migration again`,
  );
}

/** Resolves to ms since the epoch, or to undefined if the server refuses TIME. */
async function readTime(node: SideConnection): Promise<number | undefined> {
  const [seconds, microseconds] = itemsOf(await node.probe("TIME")).map(stringOf);
  return seconds === undefined ? undefined : 1000 * Number(seconds) + Number(microseconds) / 1000;
}
