// Hides the traces of a running `ringlet migrate` on its target: the marker key, and the shift of
// all expiry times (see deferred-expiry.ts).

import { sameBytes } from "../../base/same-bytes.ts";
import { word } from "../../snapshot/commands/command-words.ts";
import { unshifted } from "../replication/deferred-expiry.ts";
import { isRunning, MARKER_KEY, readMarker } from "../replication/marker.ts";
import type { Findings } from "./findings.ts";
import type { KeyState } from "./key-state.ts";
import type { Side } from "./side.ts";

export const isMarker = (database: number, key: Uint8Array): boolean =>
  database === 0 && key.length === MARKER_KEY.length && sameBytes(key, word(MARKER_KEY));

/** Like Side.read(), with the expiry times that the cut-over will set. */
export async function readUnshifted(
  side: Side,
  keys: readonly Uint8Array[],
  isRepeated: boolean,
): Promise<KeyState[]> {
  const fieldTime = (time: number) => unshifted(time, true);
  const states = await side.read(keys, { needsTypes: isRepeated, fieldTime });
  return states.map((state) =>
    state.expiry === 0 ? state : { ...state, expiry: unshifted(state.expiry) },
  );
}

/**
 * Resolves to true if a migration is copying into the side. The traces of a migration that has
 * stopped are real differences. Database 0 must be selected.
 */
export async function isMigrating(side: Side, findings: Findings): Promise<boolean> {
  const [server] = side.servers;
  if (!server!.isRinglet) return false;
  const connection = { probe: server!.ask.bind(server) };
  const marker = await readMarker(connection);
  if (marker.state === undefined || marker.state === "complete") return false;
  if (!(await isRunning(connection, marker))) {
    findings.notes.add(
      `a migration into ${side.name} has stopped before its cut-over. Run ringlet migrate status`,
    );
    return false;
  }
  findings.notes.add(
    `ringlet migrate is copying into ${side.name}. The key ${MARKER_KEY} was left out, and expiry times were compared as the cut-over will set them`,
  );
  return true;
}
