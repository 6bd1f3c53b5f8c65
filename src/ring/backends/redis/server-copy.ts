// Implements OwnCopy, the executor's local copy of the data, for a node with a Redis backend.

import type { StampedCommand } from "../../../backend/redis/script-answers.ts";
import { LongArgument } from "../../../backend/redis/server-connections.ts";
import { isServerFailure, wasNotSent } from "../../../backend/redis/server-failures.ts";
import type { StampedStore } from "../../../backend/redis/stamped-store.ts";
import { ServerRefusal } from "../../../backend/server-trouble.ts";
import type { RingletError } from "../../../base/errors.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import type { QuorumOptions, QuorumOutcome, RingPort } from "../../../cluster/ring-api.ts";
import { decodeWrite, encodeRead, FRAME_FLAG } from "../../../link/frame.ts";
import { effectFrame } from "../../../store/replication/effect.ts";
import {
  compareStamps,
  NEWEST,
  nodeOf,
  OLDEST,
  type Stamp,
  stampFrom,
  timeOf,
} from "../../../store/replication/stamp.ts";
import type { Walker } from "../../../store/walker.ts";
import { isBlind, isRemoval } from "../../commands/blind-writes.ts";
import type { KeyspaceCommand } from "../../commands/local-commands.ts";
import type {
  OwnCopy,
  PlacedKey,
  ReplicaCommand,
  ReplicaTransaction,
  Run,
  TransactionReplies,
} from "../../commands/requests/own-copy.ts";
import { notHere, outcomeUnknown, refusedByServer } from "../../commands/ring-error.ts";
import { quorumOf, type Said } from "../../quorum/quorum-of.ts";
import type { DataRequests } from "./data-requests.ts";
import { walkOn } from "./server-walks.ts";
import { ToldWrites } from "./told-writes.ts";

export interface ServerCopyParts {
  readonly port: RingPort;
  readonly store: StampedStore;
  readonly requests: DataRequests;
  /** Returns the Walker that translates scan cursors. Each run of the backend has its own. */
  readonly walker: () => Walker;
  /** Returns the deadline for a request that starts now, in ms of Runtime.monotonic(). */
  readonly deadline: () => number;
}

export class ServerCopy implements OwnCopy {
  readonly #parts: ServerCopyParts;
  readonly #told = new ToldWrites();

  constructor(parts: ServerCopyParts) {
    this.#parts = parts;
  }

  async read({ found, args, options }: ReplicaCommand): Promise<Uint8Array> {
    this.#requireReadable();
    const { store, walker } = this.#parts;
    const query = (asked: readonly Uint8Array[]) =>
      store.query(asked, options.protocol, this.#mayRead);
    const { cursor } = found.command;
    return this.#orElsewhere(
      cursor === undefined ? query(args) : walkOn(walker(), args, cursor, query),
    );
  }

  async write({ found, args, keys, options }: ReplicaCommand): Promise<Run<Uint8Array>> {
    // A write that depends on the current value must not run if the backend has lost its data since
    // that value was read.
    const mayRun = isBlind(found, args) || isRemoval(found) ? undefined : this.#mayRead;
    mayRun?.();
    const command = { args, keys, leaves: whatItLeaves(found, args) };
    return this.#orUnknown(this.#parts.store.write(command, options.protocol, mayRun));
  }

  async transaction({
    commands,
    watched,
    options,
  }: ReplicaTransaction): Promise<Run<TransactionReplies>> {
    this.#requireReadable();
    const stamped = commands.map(({ found, args, keys }) => ({
      args,
      keys,
      leaves: whatItLeaves(found, args),
    }));
    const { store } = this.#parts;
    return this.#orUnknown(store.transaction(stamped, watched, options.protocol, this.#mayRead));
  }

  async versions(keys: readonly PlacedKey[]): Promise<readonly string[]> {
    this.#requireReadable();
    return this.#orElsewhere(this.#parts.store.versions(keys.map(({ key }) => key)));
  }

  async readAround(
    { key }: PlacedKey,
    need: number,
    { among, deadline = this.#parts.deadline() }: QuorumOptions,
  ): Promise<QuorumOutcome> {
    const { port, store, requests } = this.#parts;
    const { stamp } = await this.#orElsewhere(store.read(key, NEWEST));
    const frame = encodeRead({
      database: 0,
      flags: 0,
      key,
      stamp: timeOf(stamp),
      node: nodeOf(stamp),
    });
    const known = new Map<Member, Stamp>();
    let newest = stamp;
    let refusal: ServerRefusal | undefined;
    const ask = async (member: Member): Promise<Said> => {
      const answer = await requests.ask(member, frame, deadline);
      if (answer.says === "failed" || answer.says === "stale") return "failed";
      if (answer.says === "newer") {
        const write = decodeWrite(answer.write);
        const theirs = stampFrom(write.stamp, write.node);
        known.set(member, theirs);
        if (compareStamps(theirs, newest) > 0) newest = theirs;
        const { outcome } = await store.apply(write);
        return outcome === "refused" ? "failed" : "held";
      }
      known.set(member, answer.says === "held" ? stamp : OLDEST);
      return "held";
    };
    const members = (among ?? this.#others(key)).filter((member) => port.isUp(member));
    const answers = members.map((member) =>
      ask(member).catch((error: unknown) => {
        if (error instanceof ServerRefusal) refusal = error;
        return failedServer(error);
      }),
    );
    void Promise.all(answers).then(() => {
      const behind = [...known].filter(([, theirs]) => compareStamps(theirs, newest) < 0);
      const lacking = behind.map(([member]) => member);
      if (lacking.length !== 0) void this.#repair(key, lacking, deadline);
    });
    const outcome = await quorumOf(answers, need);
    // The other replicas responded, but the local backend refused to store their newer value.
    if (!outcome.ok && refusal !== undefined) throw notDone(refusal);
    return outcome;
  }

  async replicate(
    { key }: PlacedKey,
    need: number,
    { among, deadline = this.#parts.deadline() }: QuorumOptions,
  ): Promise<QuorumOutcome> {
    const { port, store } = this.#parts;
    const { effect } = await this.#orElsewhere(store.read(key, OLDEST));
    if (effect === undefined) return { ok: true, got: need, need, stale: false, mayBeHeld: false };
    const frame = effectFrame(effect);
    if (among === undefined) {
      for (const replicas of port.replicasOf(key).remote) {
        const receiver = replicas.find((member) => port.isUp(member));
        if (receiver === undefined) continue;
        const copy = frame.slice();
        copy[FLAGS_AT]! |= FRAME_FLAG.spread;
        void this.#tell(receiver, copy, deadline);
      }
    }
    const members = among ?? this.#others(key);
    return quorumOf(this.#tellAll(members, frame, deadline), need, true);
  }

  async send(
    members: readonly Member[],
    frame: Uint8Array,
    need: number,
    { deadline = this.#parts.deadline() }: Pick<QuorumOptions, "deadline">,
  ): Promise<QuorumOutcome> {
    const outcome = quorumOf(this.#tellAll(members, frame, deadline), need);
    // Send the write before the client gets its reply. Replicas then see this write first, and any
    // write that follows the reply gets a newer stamp.
    if (need <= 0) await this.#parts.requests.sent();
    return outcome;
  }

  answered(member: Member, keys?: readonly Uint8Array[]): Promise<unknown> | undefined {
    return this.#told.answered(member, keys);
  }

  #tellAll(members: readonly Member[], frame: Uint8Array, deadline: number): Promise<Said>[] {
    return members
      .filter((member) => this.#parts.port.isUp(member))
      .map((member) => this.#tell(member, frame, deadline));
  }

  async #tell(member: Member, frame: Uint8Array, deadline: number): Promise<Said> {
    const asked = this.#parts.requests.ask(member, frame, deadline);
    this.#told.add(member, frame, asked);
    const answer = await asked;
    // Advance the clock, so that a repeated write gets a newer stamp.
    if (answer.says === "stale") this.#parts.store.observe(answer.stamp);
    return answer.says === "held" || answer.says === "stale" ? answer.says : "failed";
  }

  /**
   * Sends the local record to members that have an older one. If this fails, the next read retries
   * the repair.
   */
  async #repair(key: Uint8Array, members: readonly Member[], deadline: number): Promise<void> {
    try {
      const { effect } = await this.#parts.store.read(key, OLDEST);
      if (effect !== undefined) this.#tellAll(members, effectFrame(effect), deadline);
    } catch (error) {
      failedServer(error);
    }
  }

  /**
   * Awaits work that changes nothing. Converts a backend failure to an error that lets another node
   * run the command.
   */
  async #orElsewhere<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (!isServerFailure(error)) throw error;
      this.#parts.store.failed(error);
      throw notDone(error);
    }
  }

  /** Like #orElsewhere(), but for writes. Throws OUTCOME_UNKNOWN if the write may have run. */
  async #orUnknown<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (!isServerFailure(error)) throw error;
      this.#parts.store.failed(error);
      if (wasNotSent(error)) throw notDone(error);
      throw outcomeUnknown(error.message);
    }
  }

  /** Checks the fence again, because an empty server may have replaced the backend meanwhile. */
  readonly #mayRead = (): void => this.#requireReadable();

  #requireReadable(): void {
    if (this.#parts.port.isFenced) throw notHere("this node is still copying its data");
  }

  #others(key: Uint8Array): Member[] {
    const { port } = this.#parts;
    return port.replicasOf(key).local.filter((member) => member !== port.topology.self);
  }
}

/** Classifies the effect of a command on its keys. */
function whatItLeaves(
  found: KeyspaceCommand,
  args: readonly Uint8Array[],
): StampedCommand["leaves"] {
  if (isRemoval(found)) return "removed";
  return isBlind(found, args) || found.command.ring?.looks === true ? "replaced" : "depends";
}

/** Returns the error for a command that the backend did not run, so another node may run it. */
function notDone(error: RingletError): RingletError {
  const says = error instanceof ServerRefusal || error instanceof LongArgument;
  return says ? refusedByServer(error.message) : notHere(error.message);
}

const FLAGS_AT = 5;

/** Counts a backend failure as a failed replica. Rethrows any other error, which is internal. */
function failedServer(error: unknown): Said {
  if (isServerFailure(error)) return "failed";
  throw error;
}
