/**
 * Sends changes of keys as RESP3 pushes, at the pace at which each client reads them. Unsent
 * changes stay in the node's change log. A client that falls behind the start of that log is sent
 * "resync".
 *
 *   ringlet:changes   set                  position   key   [value]
 *                     set                  position   key   elements   expiry
 *                     deleted | expired    position   key
 *                     flushed | resync     position
 *
 * The value is sent only with the VALUES option. A null value means that the client must read the
 * key. With the ELEMENTS option, the change of a large collection has its changed elements.
 */

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { CHANGES_TOPIC } from "../../client/changes.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { ChangeRelay, Cover } from "../../ring/changes/relay.ts";
import { readChange, readChangedElements } from "../../store/changes/change.ts";
import type { FollowedKeys } from "../../store/changes/followers.ts";
import { ChangeReader } from "../../store/changes/reader.ts";
import type { ChangeStreams } from "../../store/changes/streams.ts";
import { expiryTime } from "../../store/far-expiry.ts";
import type { ChangesRequest } from "./changes-request.ts";
import type { PushedClient } from "./pushes.ts";

/** The bytes sent per write, and the backlog at which sending to a client pauses. */
const CHUNK_BYTES = 16 * 1024;
const MAX_UNSENT_BYTES = 64 * 1024;

type Contents = Pick<ChangesRequest, "withValues" | "withElements">;

/** A change stream as plain data. Keys and prefixes are latin1 strings. */
export interface SavedFollowing extends Contents {
  readonly followed: SavedKeys;
  /** The last position that the client was sent. No followed key has changed since. */
  readonly position: string;
}

type SavedKeys = readonly [database: number, keys: string[], prefixes: string[]];

const saveKeys = ({ database, keys, prefixes }: FollowedKeys): SavedKeys => [
  database,
  keys.map((key) => latin1(key)),
  prefixes.map((prefix) => latin1(prefix)),
];

/** Creates and counts the change streams of a node's clients. */
export class ChangePushes {
  readonly streams: ChangeStreams;
  /** Fetches the changes of other ring members. */
  readonly relay: ChangeRelay | undefined;
  readonly counters = { followers: 0, pushed: 0, resyncs: 0 };
  /** The streams that were restored from an earlier run, and the position where they resumed. */
  readonly #restored: SavedFollowing[] = [];
  #restoredAt: string | undefined;

  constructor(streams: ChangeStreams, relay: ChangeRelay | undefined) {
    this.streams = streams;
    this.relay = relay;
  }

  /**
   * Asks other members to relay changes. Returns undefined if no relay is needed. Rejects with
   * RingletError RANGE_UNREACHABLE.
   */
  cover({ followed }: ChangesRequest): Promise<Cover> | undefined {
    return this.relay?.cover(followed);
  }

  /** Creates a change stream for a client. Call goOn() to start sending. Throws OutOfMemory. */
  begin(
    client: PushedClient,
    request: ChangesRequest,
    streams: ChangeStreams,
    cover: Cover | undefined,
  ): Following {
    const { followed, from } = request;
    const start = { from: from && this.#translate(from, followed), since: cover?.since ?? 0 };
    const reader = new ChangeReader(streams, [followed], start, () => following.goOn());
    const following = new Following(client, reader, request, this.counters, cover);
    return following;
  }

  /**
   * Continues a stream that Following.save() has described in an earlier run of the node. Call it
   * before anything has changed in this run. Throws OutOfMemory.
   */
  restore(client: PushedClient, saved: SavedFollowing): Following {
    const [database, keys, prefixes] = saved.followed;
    const followed = { database, keys: keys.map(fromLatin1), prefixes: prefixes.map(fromLatin1) };
    const request = { ...saved, followed, from: undefined };
    const following = this.begin(client, request, this.streams, undefined);
    this.#restored.push(saved);
    this.#restoredAt ??= following.position;
    following.sentPosition = saved.position;
    return following;
  }

  /**
   * Converts the last position of a restored stream to a position of this run, so that the client
   * can resume the stream on another connection. Returns any other position unchanged.
   */
  #translate(position: string, followed: FollowedKeys): string {
    const candidates = this.#restored.filter((saved) => saved.position === position);
    if (candidates.length === 0) return position;
    const keys = JSON.stringify(saveKeys(followed));
    const isRestored = candidates.some((saved) => JSON.stringify(saved.followed) === keys);
    return isRestored ? this.#restoredAt! : position;
  }
}

export class Following {
  readonly #client: PushedClient;
  readonly #reader: ChangeReader;
  readonly #contents: Contents;
  readonly #counters: ChangePushes["counters"];
  readonly #cover: Cover | undefined;
  readonly #leave: () => void;
  #isStopped = false;
  /** The last position that the client was sent. */
  sentPosition: string;

  constructor(
    client: PushedClient,
    reader: ChangeReader,
    { withValues, withElements }: Contents,
    counters: ChangePushes["counters"],
    cover: Cover | undefined,
  ) {
    this.#client = client;
    this.#reader = reader;
    this.#contents = withElements ? { withValues, withElements } : { withValues };
    this.#counters = counters;
    this.#cover = cover;
    this.#leave = client.addPusher({ drained: () => this.goOn(), closed: () => this.stop() });
    this.sentPosition = reader.position;
    counters.followers++;
  }

  /** The position after the last change that was sent. */
  get position(): string {
    return this.#reader.position;
  }

  get database(): number {
    return this.#reader.followed[0]!.database;
  }

  /** Describes the stream. The client must have been sent all changes. */
  save(): SavedFollowing {
    const followed = saveKeys(this.#reader.followed[0]!);
    return { followed, ...this.#contents, position: this.sentPosition };
  }

  /** Sends pending changes until none are left or the client's backlog is full. */
  goOn(): void {
    while (!this.#isStopped && this.#client.unsentBytes < MAX_UNSENT_BYTES) {
      const first = this.#reader.next();
      if (first === undefined) return;
      this.#client.push((push) => {
        this.#writeChange(push, first);
        while (push.length < CHUNK_BYTES) {
          const next = this.#reader.next();
          if (next === undefined) return;
          this.#writeChange(push, next);
        }
      });
    }
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#counters.followers--;
    this.#leave();
    this.#reader.stop();
    this.#cover?.release();
  }

  #writeChange(push: RespWriter, next: Uint8Array | "gap"): void {
    if (next === "gap") {
      this.#counters.resyncs++;
      this.#head(push, "resync", 3);
      return;
    }
    const change = readChange(next);
    this.#counters.pushed++;
    if (change.kind === "flushed") {
      this.#head(push, change.kind, 3);
      return;
    }
    if (this.#contents.withElements) {
      const changed = readChangedElements(next);
      this.#head(push, change.kind, changed ? 6 : 4, this.#reader.exactPosition);
      push.bulk(change.key);
      if (changed === undefined) return;
      push.bulk(changed.elements);
      push.bulk(String(expiryTime(changed.expiry)));
      return;
    }
    const hasValue = change.kind === "set" && this.#contents.withValues;
    this.#head(push, change.kind, hasValue ? 5 : 4);
    push.bulk(change.key);
    if (!hasValue) return;
    if (change.value === undefined) push.null();
    else push.bulk(change.value);
  }

  #head(push: RespWriter, kind: string, items: number, position = this.position): void {
    push.push(items);
    push.bulk(CHANGES_TOPIC);
    push.bulk(kind);
    this.sentPosition = position;
    push.bulk(position);
  }
}
