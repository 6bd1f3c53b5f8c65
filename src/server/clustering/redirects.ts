/**
 * Sends clients of Redis Cluster to the leader of strict databases (-MOVED). Only a connection that has shown that it knows what this means gets it:
 * it has sent CLUSTER SLOTS, CLUSTER SHARDS, READONLY, READWRITE or ASKING. For all others the node passes commands on.
 */

import type { AgreedDatabases } from "../../engine/group-view.ts";
import { keyIndexes } from "../../ring/commands/command-keys.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Command, CommandError } from "../../store/commands/command.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";
import { keySlot } from "./key-slot.ts";
import type { ServingMembers } from "./serving-members.ts";

export interface RedirectsParts {
  readonly strict: AgreedDatabases;
  readonly serving: ServingMembers;
  readonly clients: ClientRegistry;
}

/** What is to be known of a command; without `keyspace`, it is none on keys. */
interface Redirected {
  readonly keyspace: Pick<Command, "keys" | "findKeys"> | undefined;
  readonly write: boolean;
}

export class Redirects {
  readonly #parts: RedirectsParts;

  constructor(parts: RedirectsParts) {
    this.#parts = parts;
    parts.strict.group.onLeader(() => {
      for (const { session } of parts.clients) if (session.knowsMoved) this.note(session);
    });
  }

  /** A client has shown that it knows what MOVED means. */
  note(session: ClientState): void {
    const { leader, leads } = this.#parts.strict.group;
    session.knowsMoved = true;
    session.isMoved = leader !== undefined && !leads;
  }

  /** Throws CommandError MOVED for a command on keys that the client should send to the leader. */
  check(session: ClientState, row: Redirected, args: Arguments): void {
    const { keyspace } = row;
    if (!session.isMoved || keyspace === undefined) return;
    const { strict, serving } = this.#parts;
    if (!strict.covers(session.database) || (session.reads === "here" && !row.write)) return;
    const words = Array.from({ length: args.length }, (_, index) => args.view(index));
    const [first] = keyIndexes(keyspace, words);
    const leader = first === undefined ? undefined : serving.leaderAmong(serving.all(session));
    if (leader === undefined || leader.isSelf) return;
    const { host, port } = leader.address;
    throw new CommandError(`MOVED ${keySlot(words[first!]!)} ${host}:${port}`);
  }
}
