/**
 * The next version of the topology while it waits. All that the deciding member is linked with have
 * told it that they have the one before; what they tell this node may still be on its way. A link
 * that was closed for that would cost requests their answers.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { Peers } from "../peers/peers.ts";
import type { Member } from "../placement/topology.ts";
import type { TopologyDocument } from "./document.ts";

export interface AwaitedDocumentParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly peers: Pick<Peers, "open">;
  /** Whether a member has said that it has a version, or a later one. */
  hasVersion(member: Member, version: number): boolean;
}

/** How long a member may take to say so before its link is closed, in ms. */
const PATIENT_MS = 5000;

export class AwaitedDocument {
  readonly #parts: AwaitedDocumentParts;
  #until = 0;
  /** Undefined: none waits. */
  document: TopologyDocument | undefined;

  constructor(parts: AwaitedDocumentParts) {
    this.#parts = parts;
  }

  /** Whether this node is to go on with the version `present` for now; `document` waits then. */
  holds(document: TopologyDocument, present: number): boolean {
    const { runtime, peers, hasVersion } = this.#parts;
    // Who is further behind has missed steps: others have closed their links with it.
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
