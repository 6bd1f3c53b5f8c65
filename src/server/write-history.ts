/**
 * Remembers the circumstances of each client's last write in a ring, for WAIT and WAITAOF.
 *
 * A write only marks its connection with a replica set. The marks are collected whenever a link
 * opens or closes or the topology changes, so each write belongs to a *period* between such events.
 */
import type { Runtime } from "../base/runtime.ts";
import type { MemberEvent } from "../ring/peers/peers.ts";
import type { Member, ReplicaSet } from "../ring/placement/topology.ts";
import type { RingPort } from "../ring/ring-api.ts";
import type { ClientState } from "./client-state.ts";
import type { LocalKeyspaceParts } from "./local-keyspace.ts";

export interface HistoryRing extends Pick<RingPort, "sets" | "topology" | "runIdOf"> {
  onMembers(listener: (event: MemberEvent) => void): unknown;
  readonly keeper?: { onChange(listener: () => void): unknown };
}

export interface WriteHistoryParts extends Pick<LocalKeyspaceParts, "clients"> {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly ring: HistoryRing;
}

/** All times are in ms of Runtime.monotonic(). */
export interface LastWrite {
  readonly period: number;
  /** A time before the write began. */
  readonly since: number;
  /** The replica sets of that period. Undefined if another member coordinated the write. */
  readonly sets: readonly ReplicaSet[] | undefined;
  /** Undefined if the write may have gone to any set. */
  readonly set: ReplicaSet | undefined;
  /** True if a majority of the replicas in this datacenter had to acknowledge the write. */
  readonly hasQuorum: boolean;
  /** The time of the first WAIT, by which the write had ended. */
  endedBy?: number;
  /** True once a WAIT has reached its number of replicas. */
  isConfirmed?: boolean;
}

export class WriteHistory {
  readonly #parts: WriteHistoryParts;
  #period = 0;
  #startedAt: number;
  #sets: readonly ReplicaSet[];
  readonly #writes = new WeakMap<ClientState, LastWrite>();
  /** The connections that have left a strict database since their last certain write in the ring. */
  readonly #fromStrict = new WeakSet<ClientState>();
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

  /** Turns a connection's mark into its last write. Call this before its write level changes. */
  collect(session: ClientState): void {
    const index = session.takeWrittenSet();
    if (session.hasStrictWrite) this.#writes.delete(session);
    session.hasStrictWrite = false;
    if (index === undefined) return;
    const write = this.#writeOf(session, this.#sets[index]);
    const earlier = session.isWriteUncertain ? this.#writes.get(session) : undefined;
    this.#writes.set(session, earlier === undefined ? write : covering(earlier, write));
    if (!session.isWriteUncertain) this.#fromStrict.delete(session);
    session.isWriteUncertain = false;
    this.#unmarkedAt.set(session, this.#parts.runtime.monotonic());
  }

  noteLeftStrict(session: ClientState): void {
    this.#fromStrict.add(session);
  }

  /** Returns the kinds of database that may have a connection's last write. */
  kindsOf(session: ClientState, isInStrict: boolean): { ring: boolean; strict: boolean } {
    this.collect(session);
    return { ring: this.#writes.has(session), strict: isInStrict || this.#fromStrict.has(session) };
  }

  noteConfirmed(session: ClientState): void {
    const write = this.#writes.get(session);
    if (write !== undefined) write.isConfirmed = true;
  }

  /** Records that a connection has moved here from another member, where it may have written. */
  noteMoved(session: ClientState): void {
    this.#writes.set(session, { ...this.#writeOf(session, undefined), sets: undefined });
  }

  lastOf(session: ClientState): LastWrite {
    this.collect(session);
    const write = this.#writes.get(session) ?? this.#writeOf(session, undefined);
    write.endedBy ??= this.#parts.runtime.monotonic();
    return write;
  }

  hasRestartedSince({ period }: LastWrite, member: Member): boolean {
    return (this.#runs.get(member)?.period ?? 0) > period;
  }

  wasLostSince({ period }: LastWrite, member: Member): boolean {
    return (this.#losses.get(member)?.period ?? 0) > period;
  }

  /** Returns when the link to a member last closed. */
  lostAt(member: Member): number {
    return this.#losses.get(member)?.at ?? Number.NEGATIVE_INFINITY;
  }

  #writeOf(session: ClientState, set: ReplicaSet | undefined): LastWrite {
    return {
      period: this.#period,
      since: Math.max(this.#startedAt, this.#unmarkedAt.get(session) ?? 0),
      sets: this.#sets,
      set,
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

/** Extends a command that may have written nothing, so that its proof covers the write before it. */
function covering(earlier: LastWrite, write: LastWrite): LastWrite {
  if (earlier.isConfirmed) return write;
  const hasQuorum = earlier.hasQuorum && write.hasQuorum;
  if (earlier.period === write.period && earlier.sets === write.sets) {
    return { ...write, since: earlier.since, hasQuorum };
  }
  // Without a quorum, the copies would need every replica, and block WAIT while one is down.
  return hasQuorum ? { ...write, sets: undefined } : write;
}
