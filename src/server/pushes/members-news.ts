// Reports cluster members to clients for RINGLET MEMBERS: the full list first, then a push per
// change.

import { formatHostPort } from "../../base/host-port.ts";
import type { MemberEvent } from "../../cluster/peers/peers.ts";
import type { Placement } from "../../cluster/placement/placement.ts";
import type { MemberView } from "../../cluster/report/view.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import { MEMBERS_TOPIC } from "../../edge/protocol.ts";
import type { PushedClient } from "./pushes.ts";

/** This node's view of the members. */
export interface ClusterMembers {
  /** Returns the members in index order. */
  list(): readonly MemberView[];
  /** Calls `listener` whenever a member changes. */
  onChange(listener: (event: MemberEvent) => void): void;
  /** Undefined without a ring. Its placement is updated in place. */
  readonly ring?: (RingPort & { readonly placement: Placement }) | undefined;
  /** Calls `listener` after each new version of the topology has been installed. */
  onTopology?(listener: () => void): void;
}

export class MembersNews {
  readonly #members: ClusterMembers | undefined;
  readonly #followers = new Set<PushedClient>();

  /** `members` is undefined on a standalone node. */
  constructor(members: ClusterMembers | undefined) {
    this.#members = members;
    members?.onChange(({ kind, member }) => {
      const view = members.list().find((each) => each.member.index === member.index);
      if (view === undefined) return;
      for (const client of this.#followers) client.push((push) => writeNews(push, kind, view));
    });
  }

  /** Writes the list of all members. */
  write(reply: RespWriter): void {
    const views = this.#members?.list() ?? [];
    reply.array(views.length);
    for (const view of views) writeMember(reply, view);
  }

  /** Returns true if a client follows the changes. */
  has(client: PushedClient): boolean {
    return this.#followers.has(client);
  }

  /** Subscribes a client to all future changes. */
  follow(client: PushedClient): void {
    if (this.#followers.has(client)) return;
    this.#followers.add(client);
    client.addPusher({ drained: () => {}, closed: () => this.#followers.delete(client) });
  }
}

function writeNews(push: RespWriter, kind: MemberEvent["kind"], view: MemberView): void {
  push.push(3);
  push.bulk(MEMBERS_TOPIC);
  push.bulk(kind);
  writeMember(push, view);
}

/** Writes a member as a map, omitting unknown fields. */
function writeMember(reply: RespWriter, view: MemberView): void {
  const { member, state, since, life, finding, link } = view;
  const facts = {
    index: member.index,
    id: member.id,
    datacenter: member.datacenter,
    rack: member.rack,
    address: formatHostPort(member.address),
    since,
    // A member that is catching up still serves reads. Only that member knows about this state, and
    // no event reports its end.
    state: state === "catching-up" ? "up" : state,
    life,
    health: finding?.health,
    "health-since": finding?.since,
  };
  const known = Object.entries(facts).filter(([, value]) => value !== undefined);
  reply.map(known.length + (link === undefined ? 0 : 1));
  for (const [name, value] of known) {
    reply.bulk(name);
    if (typeof value === "number") reply.integer(Math.floor(value));
    else reply.bulk(value!);
  }
  if (link === undefined) return;
  reply.bulk("capabilities");
  reply.map(link.capabilities.length);
  for (const { name, text } of link.capabilities) {
    reply.bulk(name);
    reply.bulk(text);
  }
}
