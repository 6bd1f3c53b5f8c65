/** The public interface of a replica. */
import type { RingletError } from "../base/errors.ts";
import type { LiveSource } from "./live/live-api.ts";

/**
 * Reads are local only in the state "fresh". In all other states they go to the server.
 * - "idle": nothing has been read yet, or for ten seconds. The next read activates the replica.
 * - "loading": the replica is connecting, or receiving the keys.
 * - "fresh": the server has confirmed the copy within `maxStaleMs`.
 * - "stale": the confirmation is overdue.
 * - "refused": there is no copy. `error` has the reason.
 * - "closed": the client is closed.
 */
export type ReplicaState = "idle" | "loading" | "fresh" | "stale" | "refused" | "closed";

/** A client's local copy of the keys under some prefixes. It is also a source for useRead(). */
export interface Replica extends LiveSource {
  readonly state: ReplicaState;
  /** The reason for the state "refused". */
  readonly error: RingletError | undefined;
  /**
   * Resolves when reads are local. The client works without waiting for it. If the server is
   * unavailable for ten seconds, it rejects with that error, such as DIAL_FAILED, and can be awaited
   * again. It rejects at once with one of these codes, or with that of a failed login:
   * - NOSYNC: the server cannot send a copy, because it is a ring, has shards or is too old.
   * - TOOLARGE: the keys exceed `maxBytes`, or there are more than 100,000.
   * - NOPERM: the user or ticket may not read all keys under the prefixes.
   * - CLOSED: the client was closed.
   */
  readonly ready: Promise<void>;
  /** The numbers of reads under the prefixes that the copy answered, and that the server answered. */
  readonly localReads: number;
  readonly remoteReads: number;
  /** Stands for everything that this client has written and read so far. Pass it to sync(). */
  readonly token: string;
  /**
   * Resolves when the reads of this client include everything that `token` of another client stands
   * for. Without a valid token, they include every write that was acknowledged before the call. It
   * takes one round trip unless the copy has already reached the token, and never rejects.
   */
  sync(token?: string | null): Promise<void>;
  /**
   * Calls `listener` when the server's data may have gone back in time, as after a restore. Returns a
   * function that removes the listener.
   */
  onReset(listener: () => void): () => void;
}

/** The result of replica(), for the option `replica` of createClient(). */
export interface ReplicaOption {
  /** Only the client calls it. */
  readonly attach: (client: never) => Replica;
}
