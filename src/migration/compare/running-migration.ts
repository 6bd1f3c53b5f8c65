// Hides the traces of a running `ringlet migrate` on its target: the marker key, and the shift of
// all expiry times (see deferred-expiry.ts).

import { isRunning, MARKER_KEY, readMarker } from "../../backup/migration-marker.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { word } from "../../native-snapshot/commands/command-words.ts";
import type { Findings } from "./findings.ts";
import type { Side } from "./side.ts";

export const isMarker = (database: number, key: Uint8Array): boolean =>
  database === 0 && key.length === MARKER_KEY.length && sameBytes(key, word(MARKER_KEY));

/**
 * Resolves to true if a migration is copying into the side, and sets `isShifted`. The traces of a
 * migration that has stopped are real differences. Database 0 must be selected.
 */
export async function isMigrating(side: Side, findings: Findings): Promise<boolean> {
  const [server] = side.servers;
  const connection = { probe: server!.ask.bind(server) };
  const marker = await readMarker(connection);
  if (marker.state === undefined || marker.state === "complete") return false;
  if (!(await isRunning(connection, marker))) {
    findings.notes.add(
      `a migration into ${side.name} has stopped before its cut-over. Run ringlet migrate status`,
    );
    return false;
  }
  side.isShifted = marker.shifted !== "no";
  const times = side.isShifted
    ? ", and expiry times were compared as the cut-over will set them"
    : "";
  findings.notes.add(
    `ringlet migrate is copying into ${side.name}. The key ${MARKER_KEY} was left out${times}`,
  );
  return true;
}
