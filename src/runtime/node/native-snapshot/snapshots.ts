/**
 * The public functions that transfer application snapshots without a node. They load the entropy
 * channel on first use.
 */
import type { SnapshotContent, SnapshotSink } from "../../../native-snapshot/program-snapshots.ts";
import type { SentSnapshot } from "../../../native-snapshot/send-snapshot.ts";
import type {
  ReceiveSnapshotsOptions,
  SendSnapshotOptions,
  SnapshotReceiver,
} from "./snapshot-channel.ts";

/**
 * Sends a snapshot of up to 2^32 - 2 arbitrary bytes. Resolves when the receiver has closed the
 * connection. In the result, `taken` is undefined if the receiver sent no acknowledgement, as is
 * the case with other implementations.
 *
 * Rejects with SettingError for invalid options, or with a RingletError:
 * - DIAL_*: the receiver is unreachable.
 * - ENTROPY_REFUSED, ENTROPY_SOURCE, ENTROPY_TOO_LARGE: the snapshot was not applied.
 * - ENTROPY_CUT, ENTROPY_TIMEOUT: the snapshot may or may not have been applied.
 *
 * @example
 * await sendSnapshot("my state", { to: "127.0.0.1:8105", keyFile: "key", ivFile: "iv" });
 */
export async function sendSnapshot(
  snapshot: SnapshotContent,
  options: SendSnapshotOptions,
): Promise<SentSnapshot> {
  const channel = await import("./snapshot-channel.ts");
  return channel.sendSnapshot(snapshot, options);
}

/**
 * Listens for snapshots, and passes each complete snapshot to `sink`. If it cannot start listening,
 * rejects with SettingError, EntropyError (ENTROPY_KEY_*, ENTROPY_NO_KEY) or ListenError.
 *
 * @example
 * const sink = { apply: async (snapshot) => console.log(await snapshot.text()) };
 * const options = { listen: "127.0.0.1:8105", keyFile: "key", ivFile: "iv" };
 * const receiver = await receiveSnapshots(sink, options);
 */
export async function receiveSnapshots(
  sink: SnapshotSink,
  options: ReceiveSnapshotsOptions,
): Promise<SnapshotReceiver> {
  const channel = await import("./snapshot-channel.ts");
  return channel.receiveSnapshots(sink, options);
}
