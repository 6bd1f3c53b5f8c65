/** Sends the messages of a prefix feed to a replica. src/replica/README.md has the protocol. */
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { CommandRow, CommandTable } from "../../engine/command-table.ts";
import type { DisabledCommands } from "../../engine/permissions/disabled-commands.ts";
import type { Permissions } from "../../engine/permissions/permissions.ts";
import type { ArgumentReader } from "../../store/arguments.ts";
import { COPY_TOPIC, type CopyPosition } from "../../store/changes/copy-protocol.ts";
import { packKeys } from "../../store/changes/key-batch.ts";
import {
  type FeedHost,
  type FeedSession,
  type FeedShare,
  PrefixFeed,
} from "../offline/prefix-feed.ts";
import type { Ticket } from "../tickets/tickets.ts";

/** The parts of the connection's state that the feed uses. */
interface ReplicaSession extends FeedSession {
  readonly authenticated: boolean;
  readonly ticket: Ticket | undefined;
  readonly permissions: Permissions | undefined;
  readonly disabled: DisabledCommands | undefined;
}

export interface ReplicaRequest {
  /** The client's number for the feed. Every push has it, so that late pushes can be ignored. */
  readonly id: number;
  readonly share: FeedShare;
  /** RINGLET COPY without its digests, to check it against new permissions. */
  readonly row: CommandRow;
  readonly args: ArgumentReader;
  readonly positionAt: (index: number) => CopyPosition;
}

/** The minimum time between two commits that no barrier has asked for, in ms. */
const PACE_MS = 50;

export class ReplicaFeed {
  readonly keys: PrefixFeed;
  readonly request: ReplicaRequest;
  readonly #host: FeedHost;
  readonly #session: ReplicaSession;
  /** The permissions that takeDenied() has last reported. */
  #reported: Pick<ReplicaSession, "permissions" | "disabled"> | undefined;

  /** Throws OutOfMemory. */
  constructor(host: FeedHost, session: ReplicaSession, request: ReplicaRequest) {
    this.#host = host;
    this.#session = session;
    this.request = request;
    this.keys = new PrefixFeed(host, session, request.share, {
      paceMs: PACE_MS,
      isAllowed: () => this.#isAllowed,
      part: (keys) => this.#push("part", 1, (push) => push.bulk(packKeys(keys))),
      commit: (keys, { index }) =>
        this.#push("commit", 3, (push) => {
          push.bulk(packKeys(keys));
          push.bulk(request.positionAt(index).term);
          push.integer(index);
        }),
      ended: (reason) => this.#push("end", 1, (push) => push.bulk(reason)),
    });
  }

  /** Compares the replica's digests with the database, and pushes the result. */
  async catchUp(digests: Uint8Array, errorTextOf: (error: unknown) => string): Promise<void> {
    try {
      const obsolete = await this.keys.catchUp(digests);
      if (this.keys.isActive) this.#push("obsolete", 1, (push) => push.bulk(obsolete));
    } catch (error) {
      this.#push("refused", 1, (push) => push.bulk(errorTextOf(error)));
    }
  }

  /**
   * Returns the reads that the client may not run on all of its prefixes, or undefined if its
   * permissions are the same as at the last call.
   */
  takeDenied(table: Pick<CommandTable, "rows">): string[] | undefined {
    const { permissions, disabled, ticket } = this.#session;
    const reported = this.#reported;
    if (reported && reported.permissions === permissions && reported.disabled === disabled) return;
    this.#reported = { permissions, disabled };
    const { prefixes, database } = this.request.share;
    const selectors = permissions?.selectorsIn(database);
    const isAllowedOn = (row: CommandRow, name: string) =>
      selectors!.some(
        (one) =>
          (ticket?.grant.hasCommand(row) ?? one.allows(row)) &&
          one.covers({ kind: "prefix", name }),
      );
    const isDenied = (row: CommandRow) =>
      disabled?.has(row) || (selectors && !prefixes.every((name) => isAllowedOn(row, name)));
    return [...table.rows()].filter((row) => row.reads && isDenied(row)).map((row) => row.fullName);
  }

  /** A new login continues the feed if it may still read the prefixes. */
  get #isAllowed(): boolean {
    const { authenticated, ticket, permissions } = this.#session;
    // The connection of an expired ticket is closed only at the next tick.
    if (!authenticated || (ticket && ticket.expiresAt <= this.#host.runtime.now())) return false;
    const { row, args, share } = this.request;
    return permissions?.check(row, args, share.database) === undefined;
  }

  #push(kind: string, items: number, write: (push: RespWriter) => void): void {
    this.#host.clients.get(this.#session.id)?.push((push) => {
      push.push(3 + items);
      push.bulk(COPY_TOPIC);
      push.integer(this.request.id);
      push.bulk(kind);
      write(push);
    });
  }
}
