/**
 * Redirects Redis Cluster clients to the Raft leader with MOVED errors. A connection is redirected
 * only after it has shown that it understands MOVED, by sending CLUSTER SLOTS, CLUSTER SHARDS,
 * READONLY, READWRITE or ASKING. For all other clients, the node forwards commands to the leader.
 * With --cluster-redirects, the port decides instead. With shards, the SlotRouter decides.
 */

import { keySlot } from "../../base/key-slot.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Command, CommandError } from "../../store/command.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";
import { addressFor, type ServedDatabases, type ServingMembers } from "./serving-members.ts";

export interface RedirectsParts {
  readonly strict: ServedDatabases;
  readonly serving: ServingMembers;
  readonly clients: ClientRegistry;
}

/** The parts of a command that redirection needs. `keyspace` is undefined for session commands. */
export interface Redirected {
  readonly keyspace: Pick<Command, "keys" | "findKeys"> | undefined;
  readonly write: boolean;
}

export class Redirects {
  readonly #parts: RedirectsParts;

  constructor(parts: RedirectsParts) {
    this.#parts = parts;
    const followLeader = () => {
      for (const { session } of parts.clients) if (session.knowsMoved) this.note(session);
    };
    parts.strict.group.onLeader(followLeader);
    const router = parts.strict.shards?.router;
    if (router !== undefined) {
      router.addressOf = (name, isEncrypted) => {
        const member = parts.serving.all().find(({ place }) => place === name);
        return member && addressFor(member, isEncrypted);
      };
    }
    // After RINGLET MAKE-STRICT, there may already be clients and a leader.
    followLeader();
  }

  /** Records that a client understands MOVED, and whether it should currently be redirected. */
  note(session: ClientState): void {
    const { leader, leads } = this.#parts.strict.group;
    session.knowsMoved = true;
    session.isMoved = leader !== undefined && !leads;
  }

  /** Throws a MOVED CommandError if the client should send this command to the leader. */
  check(session: ClientState, row: CommandRow, args: Arguments): void {
    const { keyspace } = row;
    const { strict, serving } = this.#parts;
    if (strict.shards !== undefined) {
      if (strict.covers(session.database)) strict.shards.router.admit(session, row, args);
      return;
    }
    if (!session.isMoved || keyspace === undefined) return;
    if (!strict.covers(session.database) || (session.reads === "here" && !row.write)) return;
    const words = args.views();
    const [first] = keyIndexes(keyspace, words);
    const leader = first === undefined ? undefined : serving.leaderAmong(serving.all(session));
    if (leader === undefined || leader.isSelf) return;
    const { host, port } = leader.address;
    throw new CommandError(`MOVED ${keySlot(words[first!]!)} ${host}:${port}`);
  }
}
