import type { FieldWriter } from "../base/fields.ts";

/** Writes a packet behind what a writer has. */
export type WritePacket<Packet> = (writer: FieldWriter, packet: Packet) => void;

/** What a group needs of the network: other nodes by name, one link to each, and packets that arrive in order or not at all. */
export interface GroupLinks {
  /** This node among them. */
  readonly self: string;
  /** All nodes that may be in the group, whether they run or not; this one too. */
  readonly members: readonly string[];
  /** The other nodes that are reached now. */
  readonly up: readonly string[];
  /** A hash that no other bytes have, whoever makes them; the same on all nodes. */
  hash(bytes: Uint8Array): Uint8Array;
  /** Sends a packet of a group, with flush() at the latest; where there is no link, it is lost. Its bytes are the caller's again when this returns. */
  send(to: string, group: string, packet: Uint8Array): void;
  /** As send(), for a packet that is written where it leaves from; left out: there is no such place. */
  readonly write?:
    | (<Packet>(to: string, group: string, packet: Packet, write: WritePacket<Packet>) => void)
    | undefined;
  /** Everything that was sent leaves. */
  flush(): void;
  /** Gives the packets of a group to `listener`. `isBrief`: it needs each until it returns; left out: it may keep them. */
  onPacket(
    group: string,
    listener: (from: string, packet: Uint8Array) => void,
    isBrief?: boolean,
  ): void;
  /** Tells of the groups whose packets nobody takes. */
  onUnknown(listener: (group: string) => void): void;
  /** Tells of each link that opens, and that is lost with what was under way on it. */
  onLink(listener: (name: string, isUp: boolean) => void): void;
}
