/**
 * Delays the switch to the next topology version until all peers have reported the current one.
 *
 * The member that proposed the next version has already received those reports, but the reports to
 * this node may still be in transit. Switching at once would close the links to those peers, and
 * the requests on them would lose their responses.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { Peers } from "../peers/peers.ts";
import type { Member } from "../placement/topology.ts";
import type { TopologyDocument } from "./document.ts";

export interface AwaitedDocumentParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly peers: Pick<Peers, "open">;
  /** Returns true if a member has reported this version or a later one. */
  hasVersion(member: Member, version: number): boolean;
}

/** How long a member may take to report its version before its link is closed, in ms. */
const PATIENT_MS = 5000;

export class AwaitedDocument {
  readonly #parts: AwaitedDocumentParts;
  #until = 0;
  /** The delayed document, or undefined if there is none. */
  document: TopologyDocument | undefined;

  constructor(parts: AwaitedDocumentParts) {
    this.#parts = parts;
  }

  /**
   * Returns true if `document` must be delayed, so that this node keeps using version `present`.
   */
  holds(document: TopologyDocument, present: number): boolean {
    const { runtime, peers, hasVersion } = this.#parts;
    // If this node is further behind, it has missed steps and the other members have already closed
    // their links to it.
    const isNext = document.version === present + 1;
    if (!isNext || peers.open.every(({ member }) => hasVersion(member, present))) return false;
    if (this.document === undefined) {
      this.document = document;
      this.#until = runtime.monotonic() + PATIENT_MS;
    }
    return this.isWaiting;
  }

  get isWaiting(): boolean {
    return this.document !== undefined && this.#parts.runtime.monotonic() < this.#until;
  }
}
