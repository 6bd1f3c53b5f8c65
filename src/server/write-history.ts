/**
 * Remembers the circumstances of each client's writes in a ring, for WAIT and WAITAOF.
 *
 * A write only marks its connection with a replica set. The marks are collected whenever a link
 * opens or closes or the topology changes, so each write belongs to a *period* between such events.
 */
import type { Runtime } from "../base/runtime.ts";
import type { MemberEvent } from "../cluster/peers/peers.ts";
import type { Member, ReplicaSet } from "../cluster/placement/topology.ts";
import type { RingPort } from "../cluster/ring-api.ts";
import type { ClientState } from "./client-state.ts";
import type { LocalKeyspaceParts } from "./local-keyspace.ts";
import { appendBatch, type WriteBatch } from "./write-batch.ts";

export interface HistoryRing extends Pick<RingPort, "sets" | "topology" | "runIdOf"> {
  onMembers(listener: (event: MemberEvent) => void): unknown;
  readonly keeper?: { onChange(listener: () => void): unknown };
}

export interface WriteHistoryParts extends Pick<LocalKeyspaceParts, "clients"> {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly ring: HistoryRing;
}

/** The kinds of database to which a connection may have written. */
export interface WriteSummary {
  readonly ring: boolean;
  readonly strict: boolean;
  /** True if every write in the ring needed a majority. */
  readonly hasQuorum: boolean;
}

export class WriteHistory {
  readonly #parts: WriteHistoryParts;
  #period = 0;
  #startedAt: number;
  #sets: readonly ReplicaSet[];
  readonly #batches = new WeakMap<ClientState, WriteBatch[]>();
  /** When each connection was last known to have no mark. */
  readonly #unmarkedAt = new WeakMap<ClientState, number>();
  /** Each member's process, and the period that began when it was seen to have restarted. */
  readonly #runs = new WeakMap<Member, { readonly id: string; readonly period: number }>();
  /** When each member's link last closed, and the period that began then. */
  readonly #losses = new WeakMap<Member, { readonly at: number; readonly period: number }>();

  constructor(parts: WriteHistoryParts) {
    const { ring, runtime, clients } = parts;
    this.#parts = parts;
    this.#startedAt = runtime.monotonic();
    this.#sets = ring.sets;
    for (const member of ring.topology.members) this.#noteRun(member);
    clients.onAdd(({ session }) => this.#unmarkedAt.set(session, runtime.monotonic()));
    ring.keeper?.onChange(() => this.#beginPeriod());
    ring.onMembers(({ kind, member }) => {
      if (kind !== "up" && kind !== "down") return;
      this.#beginPeriod();
      if (kind === "up") this.#noteRun(member);
      else this.#losses.set(member, { at: this.#startedAt, period: this.#period });
    });
  }

  /** Turns a connection's mark into a batch. Call this before its write level changes. */
  collect(session: ClientState): void {
    const index = session.takeWrittenSet();
    if (index === undefined) return;
    const batches = this.#batches.get(session) ?? [];
    appendBatch(batches, this.#newBatch(session, this.#sets[index]));
    this.#batches.set(session, batches);
    this.#unmarkedAt.set(session, this.#parts.runtime.monotonic());
  }

  summaryOf(session: ClientState): WriteSummary {
    this.collect(session);
    const batches = this.#batches.get(session) ?? [];
    return {
      ring: batches.length > 0,
      strict: session.hasStrictWrite,
      hasQuorum: batches.every(({ hasQuorum }) => hasQuorum),
    };
  }

  /** Records the writes that a connection has made before it moved to this member. */
  noteMoved(session: ClientState, { ring, strict, hasQuorum }: WriteSummary): void {
    session.hasStrictWrite = strict;
    if (!ring) return;
    this.#batches.set(session, [{ ...this.#newBatch(session), sets: undefined, hasQuorum }]);
  }

  /** Returns at least one batch, the oldest first. The connection's writes must have ended. */
  batchesOf(session: ClientState): readonly WriteBatch[] {
    this.collect(session);
    const batches = this.#batches.get(session) ?? [this.#newBatch(session)];
    for (const batch of batches) batch.endedBy ??= this.#parts.runtime.monotonic();
    return batches;
  }

  hasRestartedSince({ period }: WriteBatch, member: Member): boolean {
    return (this.#runs.get(member)?.period ?? 0) > period;
  }

  wasLostSince({ period }: WriteBatch, member: Member): boolean {
    return (this.#losses.get(member)?.period ?? 0) > period;
  }

  /** Returns when the link to a member last closed. */
  lostAt(member: Member): number {
    return this.#losses.get(member)?.at ?? Number.NEGATIVE_INFINITY;
  }

  #newBatch(session: ClientState, set?: ReplicaSet): WriteBatch {
    return {
      period: this.#period,
      since: Math.max(this.#startedAt, this.#unmarkedAt.get(session) ?? 0),
      sets: this.#sets,
      targets: set === undefined ? this.#sets : [set],
      receipts: new Map(),
      hasQuorum: session.levels?.write !== "DC_ONE",
    };
  }

  #beginPeriod(): void {
    const { ring, runtime, clients } = this.#parts;
    for (const { session } of clients) this.collect(session);
    this.#period++;
    this.#startedAt = runtime.monotonic();
    this.#sets = ring.sets;
  }

  #noteRun(member: Member): void {
    const id = this.#parts.ring.runIdOf(member);
    const before = this.#runs.get(member);
    if (id === undefined || id === before?.id) return;
    this.#runs.set(member, { id, period: before === undefined ? 0 : this.#period });
  }
}
