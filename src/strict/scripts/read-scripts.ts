/**
 * Refreshes the cached scripts that only reads use. EVALSHA_RO runs on one member, which must not
 * change the replicated cache by itself, so the member reports these scripts through the Raft log.
 */
import { fromLatin1 } from "../../base/latin1.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import type { Proposal } from "../log/entry.ts";
import type { StrictMachine } from "../machine/machine.ts";
import { type LogScripts, REFRESH_ACTION } from "./scripts.ts";

const REFRESH: Omit<Proposal, "bytes"> = {
  database: 0,
  protocol: 2,
  noTouch: true,
  isRead: false,
  isTransaction: false,
};

export class ReadScripts {
  readonly #machine: StrictMachine;
  readonly #order: (proposal: Proposal) => Promise<unknown>;
  #isReporting = false;

  /** `order` runs a proposal through the log. */
  constructor(machine: StrictMachine, order: (proposal: Proposal) => Promise<unknown>) {
    this.#machine = machine;
    this.#order = order;
  }

  /** Must be called several times per second. */
  tick(): void {
    const cache = (this.#machine.store?.scripts as LogScripts | undefined)?.cache;
    if (cache === undefined || this.#isReporting) return;
    const digests = cache.takeRead();
    if (digests.length === 0) return;
    const words = ["SCRIPT", REFRESH_ACTION, ...digests].map((word) => fromLatin1(word));
    this.#isReporting = true;
    void this.#order({ ...REFRESH, bytes: encodeRequest(words) })
      .catch(() => cache.putBack(digests))
      .then(() => {
        this.#isReporting = false;
      });
  }
}
