/** One of two replicas that compare ranges and reconcile keys without a network. */
import { KeyState } from "../../../../src/ring/anti-entropy/key-state.ts";
import { KeyAnswers, reconcileKey } from "../../../../src/ring/anti-entropy/reconciliation.ts";
import { TableRecords } from "../../../../src/ring/anti-entropy/table-records.ts";
import { EmbeddedPages } from "../../../../src/ring/catch-up/embedded-pages.ts";
import { Replica } from "../../store/replica.ts";
import { nearWindow } from "../transfer/near-window.ts";

export const SETTLE_MS = 60_000;

/** A runtime whose timers are due at once. */
const runtime = {
  monotonic: () => 0,
  after: (_: number, task: () => void) => {
    queueMicrotask(task);
    return { cancel: () => {} };
  },
};

export class Side {
  readonly replica: Replica;
  readonly records: TableRecords;
  readonly pages: EmbeddedPages;
  readonly answers = new KeyAnswers((database, key) => this.#stateOf(database, key));
  readonly #pageBytes: () => number;
  /** Runs between the slices of a scan. */
  betweenSlices = () => {};
  /** The requests of the reconciliations that this side has started, and their bytes both ways. */
  requests = 0;
  bytes = 0;

  constructor(node: number, pageBytes = 65_536) {
    this.replica = new Replica(node);
    this.#pageBytes = () => pageBytes;
    const parts = { store: this.replica.store, pageBytes: this.#pageBytes, refused: () => {} };
    const topology = { self: { datacenter: "here" }, memberAt: () => undefined };
    this.pages = new EmbeddedPages({ ...parts, ring: { topology } as never });
    this.records = new TableRecords({
      ...parts,
      runtime,
      ranges: 1,
      settleMs: SETTLE_MS,
      holds: () => true,
      pages: this.pages,
    });
  }

  reconcile(other: Side, database: number, key: Uint8Array) {
    return reconcileKey(this.#stateOf(database, key), {
      window: nearWindow(runtime),
      send: (request) => other.answers.answer(0, request),
      pace: async (bytes) => {
        this.requests++;
        this.bytes += bytes;
      },
    });
  }

  #stateOf(database: number, key: Uint8Array): KeyState {
    const parts = {
      store: this.replica.store,
      pageBytes: this.#pageBytes,
      apply: (frames: Uint8Array) => this.records.apply(frames),
      pause: async () => this.betweenSlices(),
    };
    return new KeyState(parts, database, key);
  }
}

/** Writes to the given sides. A side that is left out misses the write. */
export function write(
  sides: readonly Side[],
  ...commands: readonly (readonly (string | number)[])[]
): void {
  const [first, ...others] = sides;
  for (const command of commands) {
    for (const frame of first!.replica.run(command)) {
      for (const { replica } of others) replica.apply(frame);
    }
  }
}
