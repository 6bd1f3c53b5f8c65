/**
 * Detects a backup with writes that a standalone node's data directory never had.
 *
 * Before the node uploads changes, it syncs a new mark to its directory, and the record carries that
 * mark. The directory therefore knows the backup's last mark after any crash or power loss. An older
 * copy of the directory does not, however many writes it has accepted since.
 */
import { toHex } from "../base/hex.ts";
import type { Runtime } from "../base/runtime.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { AREA, type Persistence } from "../store/persistence.ts";
import type { Mark } from "./format.ts";

export interface MarkParts {
  readonly persistence: Pick<Persistence, "get" | "write">;
  readonly runtime: Runtime;
  /** Returns tableSummary(), which reveals changes that reach the bucket only in a snapshot. */
  summary(): string;
}

/** The record in the data directory, as JSON. Earlier releases ignore it. */
interface StoredMarks {
  /** The last mark of each run, oldest first. */
  readonly marks: readonly Mark[];
  /** The table's summary at the last mark. */
  readonly summary: string;
}

const KEY = Uint8Array.of(AREA.bucket, 1);
/** Earlier runs matter when a node returns to a former prefix, or to an older copy of its bucket. */
const MAX_RUNS = 100;
const RUN_BYTES = 8;
/** How long an upload waits for the disk. A node whose disk is failing needs its backup most. */
const DISK_WAIT_MS = 1000;

/** A restart preserves the summary. The key counts are needed because a deletion takes no stamp. */
export const tableSummary = (store: EmbeddedStore | undefined): string =>
  store === undefined
    ? ""
    : `${store.newestStamp}-${store.databases.reduce((keys, { size }) => keys + size, 0)}`;

export class DirectoryMarks {
  readonly #parts: MarkParts;
  readonly #run: string;
  #known: StoredMarks;
  /** False while the directory has no record. */
  #isStored: boolean;
  #isWriting = false;
  /** The records with changes in this run, and how many of them the stored mark covers. */
  #count = 0;
  #storedCount = 0;

  /** Call it before the node accepts writes. */
  static async open(parts: MarkParts): Promise<DirectoryMarks> {
    const bytes = await parts.persistence.get(KEY);
    return new DirectoryMarks(parts, bytes && JSON.parse(new TextDecoder().decode(bytes)));
  }

  private constructor(parts: MarkParts, stored: StoredMarks | undefined) {
    const summary = parts.summary();
    this.#parts = parts;
    this.#run = toHex(parts.runtime.randomBytes(RUN_BYTES));
    // Equal copies of a directory without marks begin with the same mark.
    this.#known = stored ?? { marks: [[summary, 0]], summary };
    this.#isStored = stored !== undefined;
  }

  /** Returns true if the directory has had all writes up to the mark. */
  has([run, count]: Mark): boolean {
    return this.#known.marks.some(([ownRun, ownCount]) => ownRun === run && ownCount >= count);
  }

  /** Resolves to the mark for the next record. If the disk fails, that is the last stored mark. */
  async next(hasChanges: boolean): Promise<Mark | undefined> {
    const summary = this.#parts.summary();
    if (hasChanges || summary !== this.#known.summary) this.#count++;
    const isDue = !this.#isStored || this.#count > this.#storedCount;
    if (isDue && !this.#isWriting) {
      await new Promise<void>((resolve) => {
        const timer = this.#parts.runtime.after(DISK_WAIT_MS, resolve);
        void this.#store(summary).then(() => {
          timer.cancel();
          resolve();
        });
      });
    }
    return this.#isStored ? this.#known.marks.at(-1) : undefined;
  }

  async #store(summary: string): Promise<void> {
    const count = this.#count;
    const marks = this.#known.marks.filter(([run]) => run !== this.#run);
    if (count > 0) marks.push([this.#run, count]);
    const known = { marks: marks.slice(-MAX_RUNS), summary };
    const value = new TextEncoder().encode(JSON.stringify(known));
    this.#isWriting = true;
    try {
      await this.#parts.persistence.write([{ kind: "put", key: KEY, value }], true);
      this.#known = known;
      this.#isStored = true;
      this.#storedCount = count;
    } catch {
      // The next record tries again.
    } finally {
      this.#isWriting = false;
    }
  }
}
