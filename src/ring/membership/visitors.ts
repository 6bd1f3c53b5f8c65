/**
 * Sessions with nodes that are no members: those that ask to become some, and those that were
 * members and do not know that they are none any more. They have links beyond those of members,
 * which the kernel knows nothing of, and can ask for nothing but that.
 */

import { RingletError } from "../../base/errors.ts";
import { FRAME, FRAME_FIRST_OF } from "../../link/frame.ts";
import { FrameSplitter } from "../../link/frame-splitter.ts";
import type { HelloFacts, LinkSession } from "../../link/link.ts";
import type { LinkRequests } from "../../link/requests.ts";
import { hasGone } from "./agreed-members.ts";
import type { TopologyDocument } from "./document.ts";

/** The first link of a visitor; a member has no index as high as that. */
const FIRST_LINK = 0x10000;
/**
 * Longest frame that a visitor sends, and that it gets: the topology with all members, in bytes.
 */
const MAX_VISITOR_FRAME_BYTES = 128 * 1024;
export const MAX_ANSWER_BYTES = 4 * 1024 * 1024;

export const isVisitor = (link: number): boolean => link >= FIRST_LINK;

/**
 * The link of a peer that is no member, as far as this node knows; undefined: it is one, or says
 * so.
 */
export function visitorLink(
  { state }: HelloFacts,
  document: TopologyDocument | undefined,
): number | undefined {
  const { visitor, member } = state;
  const hasLeft = document !== undefined && typeof member === "string" && hasGone(document, member);
  const name = hasLeft ? member.slice(0, 8) : visitor;
  if (typeof name !== "string" || !/^[0-9a-f]{8}$/.test(name)) return undefined;
  return FIRST_LINK + Number.parseInt(name, 16);
}

/** Takes the frames apart that come over a session without a kernel. */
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
        const type = frame[4]!;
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
