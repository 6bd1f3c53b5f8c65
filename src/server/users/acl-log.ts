// Records denied commands and failed logins, for ACL LOG and INFO.

export type DenialReason = "auth" | "command" | "key" | "channel" | "database";

export interface DeniedAccess {
  readonly reason: DenialReason;
  readonly context: "toplevel" | "multi" | "lua";
  readonly object: string;
  readonly username: string;
  /** The client as in CLIENT LIST. */
  readonly client: string;
}

export interface AclLogEntry extends DeniedAccess {
  readonly id: number;
  readonly count: number;
  /** In ms since the epoch. */
  readonly createdAt: number;
  readonly updatedAt: number;
}

/** A denial is merged with an equal one among this many recent entries, within this time. */
const MERGED_ENTRIES = 10;
const MERGE_MS = 60_000;
/** The length at which a name is cut. */
const MAX_NAME_BYTES = 1024;

export class AclLog {
  /** Newest first. */
  readonly entries: AclLogEntry[] = [];
  readonly totals: Record<DenialReason, number> = {
    auth: 0,
    command: 0,
    key: 0,
    channel: 0,
    database: 0,
  };
  #nextId = 0;

  add(denied: DeniedAccess, now: number, maxEntries: number): void {
    const { entries } = this;
    const { reason, context } = denied;
    // Joining the characters frees the long string that a slice would refer to.
    const cut = (name: string) => [...name.slice(0, MAX_NAME_BYTES)].join("");
    const [object, username] = [cut(denied.object), cut(denied.username)];
    this.totals[reason]++;
    const index = entries
      .slice(0, MERGED_ENTRIES)
      .findIndex(
        (entry) =>
          entry.reason === reason &&
          entry.context === context &&
          entry.object === object &&
          entry.username === username &&
          now - entry.updatedAt <= MERGE_MS,
      );
    const { id, count, createdAt } =
      index < 0 ? { id: this.#nextId++, count: 0, createdAt: now } : entries.splice(index, 1)[0]!;
    entries.unshift({
      ...denied,
      object,
      username,
      id,
      count: count + 1,
      createdAt,
      updatedAt: now,
    });
    entries.length = Math.min(entries.length, maxEntries);
  }
}
