/** Stops an export during a migration into the node, whose expiry times are then shifted. */

import { MARKER_KEY, markerOf, requireNoMigration } from "../../backup/migration-marker.ts";
import type { NodeConnection } from "../../backup/rdb/node-connection.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";

/** Matches the errors which show that there is no marker: another type, or a Redis Cluster node. */
const NO_MARKER = /^(WRONGTYPE|MOVED|ASK) /;

export class MigrationCheck {
  /** A warning for the summary if the marker could not be read, and otherwise empty. */
  note = "";

  /**
   * Rejects during a migration. A member without a quorum and a restricted user cannot read the
   * marker, but must still be able to export, so their errors become a warning.
   */
  readonly run = async (node: NodeConnection): Promise<void> => {
    const reply = await node.ask("HGETALL", MARKER_KEY);
    requireNoMigration(markerOf(reply));
    const error = errorOf(reply);
    if (error === undefined || NO_MARKER.test(error)) return;
    this.note = `; warning: the key ${MARKER_KEY} could not be read (${error.split(" ")[0]}). If ringlet migrate is copying into this node, the file is incomplete and its expiry times are too late`;
  };
}
