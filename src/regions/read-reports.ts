/**
 * Reports the keys that a region's clients read to the regions that run writes, whose eviction
 * policy would otherwise take these keys for unused. Reports use only links that are open anyway.
 *
 * The format of REQUEST_KIND.reads:
 *   request    for each key: u8 its database   the key
 *   response   empty
 */
import { RingletError } from "../base/errors.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { latin1 } from "../base/latin1.ts";
import type { Member } from "../cluster/placement/topology.ts";
import { REQUEST_KIND } from "../cluster/ring-api.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import { type ListedKey, listedKeys } from "../store/listed-keys.ts";

/** The shortest interval between two reports, in ms. LRU has a resolution of one second. */
const INTERVAL_MS = 250;
/** The largest report, in bytes. It has the most recently read keys. */
const MAX_REPORT_BYTES = 128 * 1024;
/** The bytes that a key takes in a report, apart from its name. */
const KEY_OVERHEAD_BYTES = 5;
const TIMEOUT_MS = 10_000;

export class ReadReports {
  readonly #node: RingletNode;
  /** The keys of the next report, with the least recently read one first. */
  readonly #unreported = new Map<string, ListedKey>();
  #bytes = 0;
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(node: RingletNode) {
    this.#node = node;
    const { settings, store } = node;
    const follow = (policy: string) => store.kernel.listReads(Number(/-l[rf]u$/.test(policy)));
    follow(settings.get("maxMemoryPolicy"));
    settings.onChange("maxMemoryPolicy", follow);
    node.ring!.onRequest(REQUEST_KIND.reads, ({ body }) => {
      for (const report = new FieldReader(body); !report.isAtEnd;) {
        const [database, key] = [report.u8(), store.place(report.bytes())];
        if (store.databases[database]) store.kernel.hostFind(database, key.pointer, key.length, 1);
      }
      return new Uint8Array(0);
    });
  }

  /** Collects the latest reads, and reports them to those of `writers` that are connected. */
  tick(writers: readonly Member[]): void {
    const { runtime, store } = this.#node;
    const ring = this.#node.ring!;
    const length = store.kernel.readKeysTake();
    if (writers.length === 0) return;
    for (const read of listedKeys(store, store.kernel.readKeysStart() >>> 0, length))
      this.#add(read);
    if (this.#bytes === 0 || runtime.monotonic() - this.#sentAt < INTERVAL_MS) return;
    const connected = writers.filter((member) => ring.isUp(member));
    if (connected.length === 0) return;
    this.#sentAt = runtime.monotonic();
    const report = this.#takeReport();
    for (const member of connected) {
      // A key whose report is lost is reported again after its next read.
      ring.request(member, REQUEST_KIND.reads, report, TIMEOUT_MS).catch((error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
      });
    }
  }

  #add(read: ListedKey): void {
    const name = `${read.database} ${latin1(read.key)}`;
    if (!this.#unreported.delete(name)) this.#bytes += read.key.length + KEY_OVERHEAD_BYTES;
    this.#unreported.set(name, read);
    if (this.#bytes <= MAX_REPORT_BYTES) return;
    for (const [oldest, { key }] of this.#unreported) {
      this.#unreported.delete(oldest);
      this.#bytes -= key.length + KEY_OVERHEAD_BYTES;
      if (this.#bytes <= MAX_REPORT_BYTES) return;
    }
  }

  #takeReport(): Uint8Array {
    const report = new FieldWriter();
    for (const { database, key } of this.#unreported.values()) report.u8(database).bytes(key);
    this.#unreported.clear();
    this.#bytes = 0;
    return report.done();
  }
}
