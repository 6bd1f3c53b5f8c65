// Reports the keys that change in any database, on this node and on other ring members.

import type { Keyspace, Keyspaces } from "../../engine/keyspace.ts";
import { FRAME, frameHead, frameLength } from "../../link/frame.ts";
import type { ReplicaReports, ReportListener } from "../../ring/changes/replica-reports.ts";
import { isAutomatic, isChange, keyTextOf } from "../../store/changes/change.ts";
import { allKeysOf } from "../../store/changes/followers.ts";
import { ChangeReader } from "../../store/changes/reader.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { ChangePushes } from "../pushes/change-pushes.ts";

/** The changes of a ring's databases are passed to the methods of ReportListener. */
export interface ChangeListener extends ReportListener {
  /** `byCommand` is false if the key expired or was evicted. */
  changed(key: string, byCommand: boolean, database: number): void;
  /** Any key may have changed: `database` was flushed, or changes may have been missed. */
  allChanged(database?: number): void;
}

export interface ChangedKeysHost {
  readonly keyspaces: Pick<Keyspaces, "all" | "count" | "of">;
  readonly changes: Pick<ChangePushes, "relay">;
  readonly strict: Pick<StrictKeyspace, "group"> | undefined;
}

/** The ticks without a leader after which all keys count as changed. A transfer takes fewer. */
const LEADERLESS_TICKS = 4;

export class ChangedKeys {
  /** Resolves when the other members report their changes. Undefined if none need to. */
  readonly started: Promise<void> | undefined;
  /** Undefined unless this node is a ring member. */
  readonly reports: ReplicaReports | undefined;
  readonly #host: ChangedKeysHost;
  readonly #listener: ChangeListener;
  readonly #stops: (() => void)[] = [];
  #leaderlessTicks = 0;

  /** Throws OutOfMemory. */
  constructor(host: ChangedKeysHost, listener: ChangeListener) {
    this.#host = host;
    this.#listener = listener;
    const starts: Promise<unknown>[] = [];
    try {
      for (const keyspace of host.keyspaces.all) {
        const databases = Array.from({ length: host.keyspaces.count }, (_, index) => index).filter(
          (index) => host.keyspaces.of(index) === keyspace,
        );
        if (databases.length === 0) continue;
        const fetching = keyspace.fetchChanges?.(databases.map(allKeysOf));
        if (fetching !== undefined) {
          this.#stops.push(fetching.release);
          // A shard that answers only later causes a gap.
          starts.push(fetching.covered.catch(() => {}));
        }
        // Every member of a Raft group applies all writes.
        const relay = keyspace.group === undefined ? host.changes.relay : undefined;
        if (relay === undefined) {
          const stop = keyspace.changes.observe({
            changed: (frames) => this.#report(frames, databases),
            missed: () => listener.allChanged(),
          });
          this.#stops.push(stop);
          continue;
        }
        const { started, reports, changedHere, stop } = relay.observe({
          followed: databases.map(allKeysOf),
          invalidateReads: (key, database) => listener.invalidateReads(key, database),
          broadcast: (key, isDue, database) => listener.broadcast(key, isDue, database),
          missed: () => listener.allChanged(),
        });
        this.#stops.push(stop);
        starts.push(started);
        this.reports = reports;
        this.#read(keyspace, databases, changedHere);
      }
    } catch (error) {
      this.stop();
      throw error;
    }
    this.started = starts.length === 0 ? undefined : Promise.all(starts).then(() => {});
  }

  /** Reports this node's changes now, instead of at the end of the event loop turn. */
  catchUp(): void {
    for (const { store } of this.#host.keyspaces.all) {
      if (store?.changes.isHeld === false) store.changes.gather();
    }
  }

  tick(): void {
    this.reports?.tick();
    // A strict member that has lost its leader receives no writes.
    const hasLeader = this.#host.strict?.group.unavailableReason === undefined;
    this.#leaderlessTicks = hasLeader ? 0 : this.#leaderlessTicks + 1;
    if (this.#leaderlessTicks === LEADERLESS_TICKS) this.#listener.allChanged();
  }

  stop(): void {
    for (const stop of this.#stops) stop();
  }

  #read(
    { changes }: Pick<Keyspace, "changes">,
    databases: readonly number[],
    report: (frame: Uint8Array) => void,
  ): void {
    const reader = new ChangeReader(changes, databases.map(allKeysOf), { from: undefined }, () => {
      for (let next = reader.next(); next !== undefined; next = reader.next()) {
        if (next === "gap") this.#listener.allChanged();
        else report(next);
      }
    });
    this.#stops.push(() => reader.stop());
  }

  #report(frames: Uint8Array, databases: readonly number[]): void {
    for (let at = 0; at < frames.length; at += frameLength(frames, at)) {
      const { type, database } = frameHead(frames, at);
      if (!isChange(frames, at) || !databases.includes(database)) continue;
      if (type === FRAME.floor) this.#listener.allChanged(database);
      else this.#listener.changed(keyTextOf(frames, at), !isAutomatic(frames, at), database);
    }
  }
}
