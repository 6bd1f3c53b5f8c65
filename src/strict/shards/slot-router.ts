/**
 * Decides whether a command runs in this member's shard. The ShardMap says where to redirect a
 * client. Only the slots in the shard's own log permit a command to run.
 */
import type { HostPort } from "../../base/host-port.ts";
import { keySlot } from "../../base/key-slot.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Client } from "../../engine/client.ts";
import type { CommandRow, CommandTable } from "../../engine/command-table.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import type { EndedTransaction } from "../../engine/transaction.ts";
import { decodeWrite, FRAME, frameHead } from "../../link/frame.ts";
import { EntropyError } from "../../native-snapshot/entropy-error.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import { splitFrames } from "../../store/replication/state-frames.ts";
import { type ProposalClient, proposalOf } from "../clients/strict-driver.ts";
import { notRun, StrictError } from "../error.ts";
import { ANY_SLOT, type Proposal } from "../log/entry.ts";
import type { StrictMachine } from "../machine/machine.ts";
import type { StrictMember } from "../member.ts";
import { IS_SPARE } from "../member-texts.ts";
import { rowOf, sameSlot, slotOf } from "./command-slot.ts";
import type { OwnedSlots } from "./owned-slots.ts";
import type { Shard, ShardMap } from "./shard-map.ts";

export interface RouterParts {
  readonly map: ShardMap;
  readonly machine: Pick<StrictMachine, "slots">;
  readonly member: Pick<StrictMember, "outageReason" | "unavailableReason">;
  readonly table: Pick<CommandTable, "get">;
  readonly runtime: Pick<Runtime, "monotonic">;
  /** See Shards.isForwarded. */
  isForwarded(client: ProposalClient): boolean;
}

const CR = 13;

export class SlotRouter {
  /** Returns the client address of a member, if it is known. The server sets it. */
  addressOf: (place: string, isEncrypted?: boolean) => HostPort | undefined = () => undefined;
  readonly #parts: RouterParts;
  #waiting: (() => void)[] = [];

  constructor(parts: RouterParts) {
    this.#parts = parts;
  }

  /** The slots of the applied log. Undefined on a spare member, or without the shard's state. */
  get slots(): OwnedSlots | undefined {
    const { slots } = this.#parts.machine;
    return slots?.shard === this.#parts.map.own?.number ? slots : undefined;
  }

  /** Returns true if a command on the slot may run here. `slot` may be ANY_SLOT. */
  owns(slot: number): boolean {
    const { slots } = this;
    return slots !== undefined && (slot === ANY_SLOT || slots.has(slot));
  }

  isForwarded(client: ProposalClient): boolean {
    return this.#parts.isForwarded(client);
  }

  /** Throws CommandError CROSSSLOT or MOVED if the client may not run or queue a command here. */
  admit(client: Client, row: CommandRow, args: Arguments): void {
    const isOnKeys = row.keyspace !== undefined;
    if ((!isOnKeys && row.fullName !== "watch") || this.isForwarded(client)) return;
    const slot = slotOf(row, args.views());
    if (slot === undefined) return;
    const { map } = this.#parts;
    const shard = map.shardOf(slot);
    if (shard !== map.own)
      throw new CommandError(this.#redirect(slot, shard, client.isEncrypted).message);
    if (!isOnKeys || !client.isMoved || (client.reads === "here" && !row.write)) return;
    const leader = map.leaderOf(shard);
    const moved =
      leader === undefined ? undefined : this.#movedTo(slot, leader, client.isEncrypted);
    if (moved !== undefined) throw new CommandError(moved);
  }

  /** Returns Proposal.slot for a client's commands. Throws CommandError CROSSSLOT. */
  slotFor(client: ProposalClient, ...commands: (readonly Uint8Array[])[]): number | undefined {
    return this.isForwarded(client) ? undefined : (this.#slotOfAll(commands) ?? ANY_SLOT);
  }

  /** Like slotFor(), for the keys of a WATCH. */
  slotForKeys(client: ProposalClient, keys: readonly Uint8Array[]): number | undefined {
    return this.isForwarded(client) ? undefined : slotOfKeys(keys);
  }

  /** Like slotFor(), for the watched keys and the queued commands of a transaction. */
  slotForExec(client: ProposalClient, { queue, watched }: EndedTransaction): number | undefined {
    if (this.isForwarded(client)) return undefined;
    const ofWatched = slotOfKeys(watched.map(({ key }) => key));
    return sameSlot(ofWatched, this.#slotOfAll(queue.commands)) ?? ANY_SLOT;
  }

  /** Divides a pipeline from the fast path into proposals that are routed one by one. */
  divide(client: ProposalClient, { bytes, isRead }: Proposal): Proposal[] {
    return requestsIn(bytes).map((words) => {
      const { readsClock } = rowOf(this.#parts.table, words)!.facts;
      const proposal = proposalOf(client, encodeRequest(words), isRead, readsClock);
      return { ...proposal, slot: this.slotFor(client, words) };
    });
  }

  /** Throws EntropyError ENTROPY_NOT_APPLIED unless this shard owns the keys of all records. */
  requireOwnRecords(frames: Uint8Array): void {
    for (const frame of splitFrames(frames)) {
      const isFloor = frameHead(frame).type === FRAME.floor;
      const slot = isFloor ? ANY_SLOT : keySlot(decodeWrite(frame).key);
      if (this.owns(slot)) continue;
      throw new EntropyError(
        "ENTROPY_NOT_APPLIED",
        "the snapshot import failed: it has keys that the shard of this member does not own. The records imported so far are valid. Import the snapshot again",
      );
    }
  }

  /**
   * Resolves when owns(slot) is true. The log and the map disagree while a member copies its state,
   * and briefly during a split. Rejects with a StrictError, such as MOVED, after which nothing has
   * run.
   */
  async whenOwned(slot: number, timeoutMs: number, isEncrypted?: boolean): Promise<void> {
    const { map, member, runtime } = this.#parts;
    const deadline = runtime.monotonic() + timeoutMs;
    while (!this.owns(slot)) {
      const shard = slot === ANY_SLOT ? map.own : map.shardOf(slot);
      if (shard === undefined) throw notRun(IS_SPARE);
      if (shard !== map.own) throw this.#redirect(slot, shard, isEncrypted);
      if (member.outageReason !== undefined) throw notRun(member.outageReason);
      if (runtime.monotonic() >= deadline) {
        const why = this.slots ? `slot ${slot} is moving to another shard` : undefined;
        throw notRun(member.unavailableReason ?? why ?? "this member is copying its shard");
      }
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  /** Continues whenOwned(). Call it when the map or the slots change, and periodically. */
  readonly wake = (): void => {
    if (this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  };

  #slotOfAll(commands: readonly (readonly Uint8Array[])[]): number | undefined {
    let slot: number | undefined;
    for (const words of commands) {
      const row = rowOf(this.#parts.table, words);
      if (row !== undefined) slot = sameSlot(slot, slotOf(row, words));
    }
    return slot;
  }

  /** Redirects to the leader of another shard, or during an election to any of its members. */
  #redirect(slot: number, shard: Shard, isEncrypted?: boolean): StrictError {
    const { map } = this.#parts;
    for (const place of [map.leaderOf(shard), ...shard.members]) {
      const moved =
        place !== undefined && map.isUp(place) && this.#movedTo(slot, place, isEncrypted);
      if (moved) return new StrictError("STRICT_MOVED", moved);
    }
    return notRun(`no member of shard ${shard.number}, which owns slot ${slot}, is connected`);
  }

  #movedTo(slot: number, place: string, isEncrypted?: boolean): string | undefined {
    const address = place === this.#parts.map.self ? undefined : this.addressOf(place, isEncrypted);
    return address && `MOVED ${slot} ${address.host}:${address.port}`;
  }
}

const slotOfKeys = (keys: readonly Uint8Array[]): number | undefined =>
  keys.map(keySlot).reduce<number | undefined>(sameSlot, undefined);

/** Returns the arguments of each request. The requests must be valid arrays of bulk strings. */
function requestsIn(bytes: Uint8Array): Uint8Array[][] {
  let at = 0;
  const readLength = (): number => {
    const end = bytes.indexOf(CR, at);
    const length = Number(latin1(bytes.subarray(at + 1, end)));
    at = end + 2;
    return length;
  };
  const readWord = (): Uint8Array => {
    const length = readLength();
    at += length + 2;
    return bytes.subarray(at - length - 2, at - 2);
  };
  const requests: Uint8Array[][] = [];
  while (at < bytes.length) requests.push(Array.from({ length: readLength() }, readWord));
  return requests;
}
