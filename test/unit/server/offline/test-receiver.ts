/** A receiver of a prefix feed that applies its pushes to a KeyCopy, without a protocol between. */
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import {
  type FeedEnd,
  type FeedHost,
  type FeedPosition,
  type FeedReceiver,
  type FeedSession,
  PrefixFeed,
} from "../../../../src/server/offline/prefix-feed.ts";
import { type FeedKey, packKeys } from "../../../../src/store/changes/key-batch.ts";
import { KeyCopy } from "../../../../src/store/changes/key-copy.ts";
import { patchableDigestOf } from "../../../../src/store/changes/key-digests.ts";
import { isPatch } from "../../../../src/store/changes/key-image.ts";
import type { EmbeddedStore } from "../../../../src/store/embedded-store.ts";
import { Harness } from "../../store/harness.ts";

export class TestReceiver implements FeedReceiver {
  readonly harness = new Harness();
  readonly copy = new KeyCopy(this.harness.store);
  feed!: PrefixFeed;
  paceMs = 0;
  isPermitted = true;
  acknowledges = true;
  commits = 0;
  /** The size of all pushes, the names of the keys that came whole, and those that came as patches. */
  bytes = 0;
  whole: string[] = [];
  patched: string[] = [];
  endedBy: FeedEnd | undefined;
  onCommit: (position: FeedPosition) => void = () => {};
  readonly #prefixes: readonly string[];

  constructor(...prefixes: string[]) {
    this.#prefixes = prefixes;
  }

  /** Replaces the feed. Resolves when the digests have been compared. */
  async connect(host: FeedHost, session: FeedSession, maxBytes = 2 ** 28): Promise<void> {
    this.feed?.stop();
    this.endedBy = undefined;
    const share = { database: 0, prefixes: this.#prefixes, maxBytes };
    const feed = new PrefixFeed(host, session, share, this);
    this.feed = feed;
    feed.acknowledge();
    const obsolete = await feed.catchUp(this.copy.digests());
    if (this.feed === feed) this.copy.removeObsolete(obsolete);
  }

  isAllowed(): boolean {
    return this.isPermitted;
  }

  part(keys: readonly FeedKey[]): void {
    const batch = packKeys(keys);
    this.bytes += batch.length;
    for (const { name, image } of keys) (isPatch(image) ? this.patched : this.whole).push(name);
    this.copy.apply(batch);
    // A real acknowledgement arrives in a later turn.
    if (this.acknowledges) queueMicrotask(() => this.feed.acknowledge());
  }

  commit(keys: readonly FeedKey[], position: FeedPosition): void {
    this.part(keys);
    this.commits++;
    this.onCommit(position);
  }

  ended(reason: FeedEnd): void {
    this.endedBy = reason;
  }

  /**
   * Returns those of the keys that differ from the server's. A key that has expired, or has an expired
   * field, may differ until the server has removed it.
   */
  differences(server: EmbeddedStore, names: readonly string[]): string[] {
    const { store, database } = this.harness;
    return names.filter((name) => {
      const entry = database.peek(store.place(fromLatin1(name)));
      if (!this.#prefixes.some((prefix) => name.startsWith(prefix))) return entry !== 0;
      const isOver = (expiry: number) => expiry !== 0 && expiry <= server.now;
      if (entry !== 0 && isOver(database.expiry(entry))) return false;
      const hasFields = entry !== 0 && database.hasExpiringFields(entry);
      if (hasFields && isOver(store.types.firstFieldExpiry(entry))) return false;
      return digestAt(store, name) !== digestAt(server, name);
    });
  }
}

function digestAt(store: EmbeddedStore, name: string): bigint | undefined {
  const database = store.databases[0]!;
  const entry = database.peek(store.place(fromLatin1(name)));
  return entry === 0 ? undefined : patchableDigestOf(store, database, entry);
}
