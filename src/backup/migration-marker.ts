// The key that marks a target as incomplete. It is a hash in database 0, so every member sees it,
// and it outlives the process that wrote it.

import { type RespValue, stringOf } from "../codec/resp-value.ts";
import { itemsOf, numberOf } from "../native-snapshot/commands/reply-values.ts";
import { RdbError } from "../rdb/rdb-error.ts";
import { clearTimeout, setTimeout, sleep } from "../runtime/node/real-time.ts";
import { MigrationError } from "./migration-errors.ts";
import type { NodeConnection } from "./rdb/node-connection.ts";
import { clear } from "./rdb/node-data.ts";

export const MARKER_KEY = "ringlet:migration";
export const USERS_NOTE = "ACL users and passwords are not migrated: create them on the target";

/** The marker of a complete migration stays this long, unless `cutover` removes it. */
const COMPLETE_MARKER_MS = 10_000;
/** A target that has not answered a write for this long may be paused. */
const PAUSED_MS = 2000;
/** A running migration changes its heartbeat within this time. */
const HEARTBEAT_TIMEOUT_MS = 3000;
/** The marker is missing for at most this long when the source empties database 0. */
const GAP_MS = 500;
const POLL_MS = 50;

export interface Marker {
  /** Identifies the process that runs the migration. */
  readonly id?: string;
  readonly source?: string;
  readonly state?: "copying" | "following" | "cutting over" | "complete" | "failed";
  /** "no" if the target has the real expiry times. See deferred-expiry.ts. */
  readonly shifted?: "no";
  /** The progress, or the reason for the failure. */
  readonly detail?: string;
  /** Changes for as long as the migration runs. */
  readonly heartbeat?: string;
  /** Set by `ringlet migrate cutover`, and removed by the migration when it has seen it. */
  readonly request?: "" | "cutover" | "full" | "short" | "force";
  /** The reason why the last cut-over was cancelled. */
  readonly refusal?: string;
}

/** Returns the marker's fields, or none if there is no marker. Database 0 must be selected. */
export async function readMarker(node: Pick<NodeConnection, "probe">): Promise<Marker> {
  return markerOf(await node.probe("HGETALL", MARKER_KEY));
}

/** Parses the reply to HGETALL in RESP2 or RESP3. An error reply has no fields. */
export function markerOf(reply: RespValue): Marker {
  const items = (reply.type === "map" ? reply.entries.flat() : itemsOf(reply)).map(stringOf);
  return Object.fromEntries(items.flatMap((name, at) => (at % 2 ? [] : [[name, items[at + 1]]])));
}

/** Throws RdbError while `ringlet migrate` has shifted the expiry times (see deferred-expiry.ts). */
export function requireNoMigration({ id, state }: Marker): void {
  if (!id || state === "complete" || state === "failed") return;
  throw new RdbError(
    "RDB_REFUSED",
    `the key ${MARKER_KEY} marks an unfinished migration, so the data is incomplete and its expiry times are not final; nothing was written. Try again after ringlet migrate cutover, and back up the source until then`,
  );
}

/** Like readMarker(), for other processes than the migration, which may be rewriting the marker. */
export async function findMarker(node: NodeConnection): Promise<Marker> {
  for (let waited = 0; ; waited += POLL_MS) {
    const marker = await readMarker(node);
    if (marker.state !== undefined || waited >= GAP_MS) return marker;
    await sleep(POLL_MS);
  }
}

/** Resolves to true if the migration that wrote `marker` is still running. */
export async function isRunning(
  node: Pick<NodeConnection, "probe">,
  marker: Marker,
): Promise<boolean> {
  if (marker.heartbeat === undefined || marker.state === "failed") return false;
  for (let waited = 0; waited < HEARTBEAT_TIMEOUT_MS; waited += POLL_MS) {
    await sleep(POLL_MS);
    if ((await readMarker(node)).heartbeat !== marker.heartbeat) return true;
  }
  return hasLease(node);
}

/** Resolves to true while a migration renews its lease on a Ringlet target, however busy it is. */
export async function hasLease(node: Pick<NodeConnection, "probe">): Promise<boolean> {
  const reply = await node.probe("RINGLET", "MIGRATION", "STATUS");
  return reply.type === "integer" && numberOf(reply) === 1;
}

/** Lets a connection write to a Ringlet target during a migration. Other servers refuse the command. */
export async function joinMigration(node: Pick<NodeConnection, "ask">): Promise<void> {
  await node.ask("RINGLET", "MIGRATION", "JOIN");
}

/** Resolves to the marker of an earlier migration. Rejects if that migration is still running. */
export async function requireNotRunning(node: NodeConnection): Promise<Marker> {
  const marker = await readMarker(node);
  if (!(await isRunning(node, marker))) return marker;
  throw new MigrationError(
    "MIGRATION_BAD_TARGET",
    `a migration from ${marker.source} into ${node.at} is already running. Stop it first`,
  );
}

/** Waits for a write without effect, because the source of an earlier migration stays paused. */
export async function awaitWritable(node: NodeConnection): Promise<void> {
  const advice = `the target at ${node.at} does not accept writes. If an earlier cut-over has paused it, stop its old clients, and run CLIENT UNPAUSE on it`;
  const timer = setTimeout(() => node.progress.note(advice), PAUSED_MS);
  await node.ask("HDEL", MARKER_KEY, "").finally(() => clearTimeout(timer));
}

export const markerLost = (): MigrationError =>
  new MigrationError(
    "MIGRATION_MARKER_LOST",
    `another client has deleted or replaced the key ${MARKER_KEY} on the target`,
  );

/** Reports the end of the migration. Resolves to the summary, with a warning if that has failed. */
export function completeMarker(node: NodeConnection, summary: string): Promise<string> {
  // The state comes last, because `cutover` deletes the marker as soon as it reads it.
  return Promise.all([
    node.require("PEXPIRE", MARKER_KEY, COMPLETE_MARKER_MS),
    writeMarker(node, { state: "complete", detail: summary }),
  ]).then(
    () => summary,
    () => `${summary}. The key ${MARKER_KEY} on the target could not be updated: delete it`,
  );
}

/** Sets fields of the marker. Database 0 must be selected. */
export async function writeMarker(node: NodeConnection, fields: Marker): Promise<void> {
  await node.require("HSET", MARKER_KEY, ...Object.entries(fields).flat());
}

export async function removeMarker(node: NodeConnection): Promise<void> {
  await node.require("DEL", MARKER_KEY);
}

/** Removes the marker from the database to which SWAPDB has moved it. */
export async function removeMovedMarker(node: NodeConnection, database: number): Promise<void> {
  await node.require("SELECT", database);
  await removeMarker(node).finally(() => node.require("SELECT", 0));
}

/** Deletes an incomplete copy, and leaves a marker with the reason. */
export async function discardCopy(
  node: NodeConnection,
  source: string,
  detail: string,
): Promise<void> {
  await clear(node);
  await writeMarker(node, { source, state: "failed", detail });
}
