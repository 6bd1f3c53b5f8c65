/**
 * Sessions with visitors, which are nodes that ask to join, and former members that do not yet know
 * of their removal. Visitors have link numbers above those of members. The kernel does not know
 * these links, and a visitor can request nothing except to join.
 */

import { RingletError } from "../../base/errors.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import { FRAME, FRAME_FIRST_OF } from "../../link/frame.ts";
import { FrameSplitter } from "../../link/frame-splitter.ts";
import type { HelloFacts, LinkSession } from "../../link/link.ts";
import type { LinkRequests } from "../../link/requests.ts";
import { hasGone } from "./agreed-members.ts";
import { readDocument, type TopologyDocument } from "./document.ts";

/** The lowest link number of a visitor, which is higher than any member index. */
const FIRST_LINK = 0x10000;
/**
 * The maximum size of a frame from a visitor, and of the response to a visitor, which contains the
 * whole topology.
 */
const MAX_VISITOR_FRAME_BYTES = 128 * 1024;
export const MAX_ANSWER_BYTES = 4 * 1024 * 1024;

export const isVisitor = (link: number): boolean => link >= FIRST_LINK;

/**
 * Returns the link number for a peer that is not a member as far as this node knows. Returns
 * undefined if the peer is a member or claims to be one.
 */
export function visitorLink(
  { state }: HelloFacts,
  document: TopologyDocument | undefined,
): number | undefined {
  const { visitor, member } = state;
  const hasLeft =
    document !== undefined &&
    typeof member === "string" &&
    hasGone(document, member, readDocument(state.document));
  const name = hasLeft ? member.slice(0, 8) : visitor;
  if (typeof name !== "string" || !/^[0-9a-f]{8}$/.test(name)) return undefined;
  return FIRST_LINK + Number.parseInt(name, 16);
}

/** Splits and dispatches the frames of visitor sessions, which bypass the kernel. */
export class VisitorFrames {
  readonly #requests: LinkRequests;
  readonly #maxFrameBytes: number;
  readonly #splitters = new WeakMap<LinkSession, FrameSplitter>();

  constructor(requests: LinkRequests, maxFrameBytes = MAX_VISITOR_FRAME_BYTES) {
    this.#requests = requests;
    this.#maxFrameBytes = maxFrameBytes;
  }

  received(session: LinkSession, bytes: Uint8Array): void {
    const splitter = this.#splitters.get(session) ?? new FrameSplitter(this.#maxFrameBytes);
    this.#splitters.set(session, splitter);
    try {
      splitter.push(bytes, (frame) => {
        const type = frame[FRAME_AT.type]!;
        if (type < FRAME_FIRST_OF.kernel) session.control(frame);
        else if (type === FRAME.request || type === FRAME.response) {
          this.#requests.handle(session, frame.slice());
        }
        return session.isOpen;
      });
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      session.reject(error.message);
    }
  }
}
