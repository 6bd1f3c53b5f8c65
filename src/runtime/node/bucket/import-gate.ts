/**
 * Keeps the clients of a strict member without a bucket away from the data that another member is
 * importing. The import's marker precedes all its keys in the Raft log, and is removed after them.
 *
 * Before the marker, a write would make the cluster start empty. This member therefore also waits
 * while its table is new, once a member with a bucket has reported that it serves no clients.
 */
import type { ServedNode } from "../../../doors/served-node.ts";
import type { DescribedBackup } from "../../../group/status/described-group.ts";
import type { Scripts } from "../../../scripts/scripts.ts";
import type { StrictKeyspace } from "../../../strict/keyspace.ts";
import { datasetIdOf } from "../../../strict/machine/archive-source.ts";
import { beginningOf } from "../../../strict/machine/import-marker.ts";
import { ClientGate } from "./client-gate.ts";

export class ImportGate extends ClientGate {
  readonly #strict: StrictKeyspace;
  /** The size of the function libraries at the last check. The marker is such a library. */
  #checkedBytes = 0;
  #hasMarker = false;
  /** Stays true while the members with a bucket restart, for example with a restored prefix. */
  #awaitsBucket = false;

  constructor(served: ServedNode, strict: StrictKeyspace) {
    super(served);
    this.#strict = strict;
    const { group, machine, backups } = strict;
    const { onApplied } = group;
    group.onApplied = () => {
      onApplied();
      if (this.#awaitsBucket || this.#libraryBytes !== this.#checkedBytes) this.#check();
    };
    backups!.onReport = ({ cluster }) => {
      if (cluster.verdict === "Unavailable") this.#check();
    };
    machine.onStore(() => this.#check());
    this.#check();
  }

  get isChecking(): boolean {
    return false;
  }

  get problem(): string {
    const isConnected = this.#strict.backups!.recent.length > 0;
    if (!this.#hasMarker) {
      if (isConnected) return this.#refusal?.problem ?? "is starting";
      return "has no data, and does not start empty while no member with a bucket is reachable. Start those members. To start empty instead, restart this member";
    }
    return isConnected
      ? "is importing restored data"
      : "has not finished importing restored data, and no member with a bucket is reachable. Start the members with the prefix that they were importing as their bucket";
  }

  /** The report of a member with a bucket that serves no clients. */
  get #refusal(): DescribedBackup | undefined {
    const views = this.#strict.backups!.recent.map(([, { cluster }]) => cluster);
    return views.find(({ verdict }) => verdict === "Unavailable");
  }

  get #libraryBytes(): number {
    return (this.#strict.store?.scripts as Scripts | undefined)?.libraries.bytes ?? 0;
  }

  #check(): void {
    const { machine, backups } = this.#strict;
    this.#checkedBytes = this.#libraryBytes;
    this.#hasMarker =
      this.#checkedBytes > 0 &&
      typeof beginningOf(machine.store!, datasetIdOf(machine)!) === "object";
    this.#awaitsBucket =
      (this.#awaitsBucket || this.#refusal !== undefined) && !machine.store?.newestStamp;
    const mustWait = this.#hasMarker || this.#awaitsBucket;
    if (mustWait === (this.served.dispatcher.state.loading === this)) return;
    backups!.describeOwn = mustWait ? () => this.#describe() : undefined;
    if (mustWait) this.#shut();
    else this.admitClients(true);
  }

  #shut(): void {
    const { access, clients } = this.served.dispatcher;
    const { group } = this.#strict;
    this.wasOpenAccess = access.isOpen;
    this.refuseClients();
    // The commands that were admitted earlier would run after the marker, or prevent the import.
    group.cancelWaiting(this.reason);
    group.cancelReads();
    for (const { session } of [...clients]) clients.release(session.facts.id, "error");
  }

  /** Prefers the report of a member with the bucket, which knows why an import has failed. */
  #describe(): DescribedBackup {
    return (
      this.#refusal ?? {
        url: this.#strict.backups!.recent[0]?.[1].cluster.url ?? "unknown",
        member: null,
        state: "starting",
        verdict: "Unavailable",
        problem: this.problem,
        lagMs: 0,
        pendingBytes: 0,
        gaps: 0,
        snapshotAt: null,
      }
    );
  }
}
