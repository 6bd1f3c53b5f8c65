// The key that marks a target as incomplete. It is a hash in database 0, so every member sees it,
// and it outlives the process that wrote it.

import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { sleep } from "../../runtime/node/real-time.ts";
import { itemsOf } from "../../snapshot/commands/reply-values.ts";
import type { NodeConnection } from "../rdb/node-connection.ts";
import { clear } from "../rdb/node-data.ts";

export const MARKER_KEY = "ringlet:migration";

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
  readonly request?: "" | "cutover" | "full" | "force";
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
  return false;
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
