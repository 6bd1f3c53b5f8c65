/**
 * Keeps the clients of a strict member without a bucket away from the data that another member is
 * importing. The import's marker precedes all its keys in the Raft log, and is removed after them.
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

  constructor(served: ServedNode, strict: StrictKeyspace) {
    super(served);
    this.#strict = strict;
    const { group, machine } = strict;
    const { onApplied } = group;
    group.onApplied = () => {
      onApplied();
      if (this.#libraryBytes !== this.#checkedBytes) this.#check();
    };
    machine.onStore(() => this.#check());
    this.#check();
  }

  get isChecking(): boolean {
    return false;
  }

  get problem(): string {
    return this.#strict.backups!.recent.length > 0
      ? "is importing restored data"
      : "has not finished importing restored data, and no member with a bucket is reachable. Start the members with the prefix that they were importing as their bucket";
  }

  get #libraryBytes(): number {
    return (this.#strict.store?.scripts as Scripts | undefined)?.libraries.bytes ?? 0;
  }

  #check(): void {
    const { machine, backups } = this.#strict;
    this.#checkedBytes = this.#libraryBytes;
    const hasMarker =
      this.#checkedBytes > 0 &&
      typeof beginningOf(machine.store!, datasetIdOf(machine)!) === "object";
    if (hasMarker === (this.served.dispatcher.state.loading === this)) return;
    backups!.describeOwn = hasMarker ? () => this.#describe() : undefined;
    if (hasMarker) this.#shut();
    else this.admitClients(true);
  }

  #shut(): void {
    const { access, clients } = this.served.dispatcher;
    const { group } = this.#strict;
    this.wasOpenAccess = access.isOpen;
    this.refuseClients();
    // The commands that were admitted earlier would run after the marker.
    group.cancelWaiting(this.reason);
    group.cancelReads();
    for (const { session } of [...clients]) clients.release(session.facts.id, "error");
  }

  /** Prefers the report of a member with the bucket, which knows why an import has failed. */
  #describe(): DescribedBackup {
    const views = this.#strict.backups!.recent.map(([, { cluster }]) => cluster);
    return (
      views.find(({ verdict }) => verdict === "Unavailable") ?? {
        url: views[0]?.url ?? "unknown",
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
