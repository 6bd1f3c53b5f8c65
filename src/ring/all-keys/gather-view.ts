// Decides which member reports which keys for commands that cover all keys. One replica of each
// range, called its teller, is chosen so that no key is reported twice.

import type { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Member, ReplicaSet, Topology } from "../../cluster/placement/topology.ts";
import { rangeUnreachable } from "../commands/ring-error.ts";

/**
 * A snapshot of the readable members, taken when a command starts. It is sent to every member that
 * is asked, so that all of them agree on the tellers. The teller of a range is its replica in the
 * chosen rack if that replica is readable, and otherwise its first readable replica.
 */
export class GatherView {
  /** The members of the datacenter that serve reads. */
  readonly readable: ReadonlySet<Member>;
  /** The chosen rack, whose members are preferred as tellers. */
  readonly rack: string;
  /** True if all members of the chosen rack are readable, so each reports all of its keys. */
  readonly isWhole: boolean;

  constructor(readable: ReadonlySet<Member>, rack: string, isWhole: boolean) {
    this.readable = readable;
    this.rack = rack;
    this.isWhole = isWhole;
  }

  /**
   * Returns this node's current view. It prefers the node's own rack, then any other rack whose
   * members are all readable.
   */
  static now(topology: Topology, isReadable: (member: Member) => boolean): GatherView {
    const { self, datacenters } = topology;
    const { racks } = datacenters.find(({ name }) => name === self.datacenter)!;
    const readable = new Set(racks.flatMap(({ members }) => members).filter(isReadable));
    const whole = racks.filter(({ members }) => members.every((member) => readable.has(member)));
    const chosen = whole.find(({ name }) => name === self.rack) ?? whole[0];
    return new GatherView(readable, chosen?.name ?? self.rack, chosen !== undefined);
  }

  /** Returns the teller of a replica set, or undefined if no replica is readable. */
  tellerOf({ local }: ReplicaSet): Member | undefined {
    const answering = local.filter((member) => this.readable.has(member));
    return answering.find(({ rack }) => rack === this.rack) ?? answering[0];
  }

  /** Returns all tellers, sorted by index. Throws RANGE_UNREACHABLE if a range has none. */
  tellers(sets: readonly ReplicaSet[]): Member[] {
    const tellers = new Set<Member>();
    for (const set of sets) {
      const teller = this.tellerOf(set);
      if (teller === undefined) throw rangeUnreachable(set.local);
      tellers.add(teller);
    }
    return [...tellers].sort((one, other) => one.index - other.index);
  }

  writeTo(writer: FieldWriter): void {
    writer
      .u8(this.isWhole ? 1 : 0)
      .text(this.rack)
      .u32(this.readable.size);
    for (const { index } of this.readable) writer.u16(index);
  }

  static readFrom(reader: FieldReader, topology: Topology): GatherView {
    const isWhole = reader.u8() === 1;
    const rack = reader.text();
    const readable = new Set<Member>();
    for (let left = reader.u32(); left > 0; left--) {
      const member = topology.memberAt(reader.u16());
      if (member !== undefined) readable.add(member);
    }
    return new GatherView(readable, rack, isWhole);
  }
}
