/**
 * Collects the `databases` settings of all members, the highest of which the leader puts into the
 * log. Nothing is sent while all members have 16.
 *
 * A packet is the u32 setting, the u32 number in the sender's state, and a u8 that requests an
 * answer. A member of release 0.9.0 is silent while it postpones the format switch.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { GroupLinks } from "../../group/links/links.ts";
import { DATABASES, MAX_DATABASES } from "../../store/kernel/kernel.ts";
import type { StrictMachine } from "../machine/machine.ts";

export interface DatabaseRequestsParts {
  /** The links to all members of the cluster, also to those of other shards. */
  readonly links: GroupLinks;
  readonly fullName: string;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly machine: Pick<StrictMachine, "databaseCount">;
  readonly setting: number;
  readonly hasShards: boolean;
}

/** The interval at which a silent member is asked again, in ms. */
const ASK_MS = 1000;

export class DatabaseRequests {
  readonly #parts: DatabaseRequestsParts;
  readonly #channel: string;
  /** The members that have sent a packet since their link opened. */
  readonly #heard = new Set<string>();
  #highestSetting: number;
  #highestCount: number = DATABASES;
  #askedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: DatabaseRequestsParts) {
    const { links } = parts;
    this.#parts = parts;
    this.#channel = `${parts.fullName}\ndatabases`;
    this.#highestSetting = parts.setting;
    links.onPacket(this.#channel, (from, packet) => {
      const reader = new FieldReader(packet);
      const number = () => Math.min(reader.u32(), MAX_DATABASES);
      this.#highestSetting = Math.max(this.#highestSetting, number());
      this.#highestCount = Math.max(this.#highestCount, number());
      this.#heard.add(from);
      if (reader.u8() === 1) this.#send(from, false);
    });
    links.onLink((peer, isUp) => {
      if (!isUp) this.#heard.delete(peer);
      else if (this.highest > DATABASES) this.#send(peer, true);
    });
  }

  /** The highest number that any member is known to want or to have. */
  get highest(): number {
    return Math.max(this.#highestSetting, this.#highestCount, this.#parts.machine.databaseCount);
  }

  /**
   * The number to which the leader may raise its log's. The log version covers only one shard, whose
   * members forward commands to all others, so every member must support more databases.
   */
  get agreed(): number {
    const { links, hasShards } = this.#parts;
    const { highest } = this;
    if (!hasShards || highest === DATABASES || this.#highestCount > DATABASES) return highest;
    const hasHeardAll = links.members.every((one) => one === links.self || this.#heard.has(one));
    return hasHeardAll ? highest : DATABASES;
  }

  tick(): void {
    const { links, runtime } = this.#parts;
    if (this.highest === DATABASES || runtime.monotonic() - this.#askedAt < ASK_MS) return;
    this.#askedAt = runtime.monotonic();
    for (const peer of links.up) if (!this.#heard.has(peer)) this.#send(peer, true);
  }

  #send(to: string, asks: boolean): void {
    const { links, setting, machine } = this.#parts;
    const packet = new FieldWriter().u32(setting).u32(machine.databaseCount).u8(Number(asks));
    links.send(to, this.#channel, packet.done());
    links.flush();
  }
}
