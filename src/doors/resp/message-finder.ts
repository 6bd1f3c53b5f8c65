// Finds the PUBLISH requests that interrupt the commands on keys in a cluster client's pipeline.

import { joined } from "../../codec/concat.ts";
import type { ClientState } from "../../server/client-state.ts";
import {
  allowsDeferring,
  type PublishingNode,
  pipelineRole,
  publishDeferred,
} from "../../server/messages/deferred-publish.ts";
import { DeferredMessages, type MessagePosition } from "./deferred-messages.ts";
import { splitParts } from "./pending-input.ts";
import { RequestWalker } from "./request-walker.ts";

/** The limits of a section. */
const MAX_REQUESTS = 1024;
const MAX_BYTES = 256 * 1024;
/**
 * The search stops after this many requests without a result, so that clients that do not publish
 * pay nothing. The first number applies to a new connection, and the second after a message.
 */
const FIRST_BUDGET = 16;
const BUDGET = 256;
const STAR = 42;

export class MessageFinder {
  readonly #node: PublishingNode;
  readonly #session: ClientState;
  #budget = FIRST_BUDGET;

  constructor(node: PublishingNode, session: ClientState) {
    this.#node = node;
    this.#session = session;
  }

  get isSearching(): boolean {
    return this.#budget > 0 && this.#session.mayDeferMessages;
  }

  /** Resumes the search if the dispatcher has just run a message of a pipeline. */
  ranOnHost(): void {
    const { lastCommand, isPipelined } = this.#session;
    if (isPipelined && (lastCommand === "publish" || lastCommand === "spublish"))
      this.#budget = BUDGET;
  }

  /** Returns the leading section of the input, if a command on keys follows a message in it. */
  find(parts: readonly Uint8Array[], total: number): DeferredMessages | undefined {
    const node = this.#node;
    const session = this.#session;
    const bytes = joined(total <= MAX_BYTES ? parts : splitParts(parts, MAX_BYTES)[0]);
    const requests = new RequestWalker(bytes, node.store.maxBulkBytes);
    if (!this.#mayHaveMessage(requests, bytes.length)) return undefined;
    const messages: MessagePosition[] = [];
    let sectionEnd = 0;
    let requestCount = 0;
    let isWorthwhile = false;
    let isQueued = false;
    const ordersOwners = node.ring?.ordersOwners(session) === true;
    let followsPlain = false;
    for (let start = 0, index = 0; index < MAX_REQUESTS && bytes[start] === STAR; index++) {
      const end = requests.endOf(start);
      const role = end < 0 ? "other" : pipelineRole(node, session, requests.name);
      if (role === "other") break;
      if (role === "message") {
        if (isQueued || requests.words !== 3) break;
        messages.push({ start, end, after: index - messages.length });
      } else {
        // Without the message between them, two plain commands would lose their order.
        if (followsPlain && role === "plain" && messages.at(-1)?.end === start) break;
        followsPlain = ordersOwners && role === "plain";
        if (role === "multi" || role === "exec") isQueued = role === "multi";
        isWorthwhile ||= !isQueued && messages.length !== 0;
      }
      if (!isQueued) [sectionEnd, requestCount] = [end, index + 1];
      start = end;
    }
    if (!isWorthwhile || !allowsDeferring(node)) return undefined;
    this.#budget = BUDGET;
    session.observer?.showAhead(bytes.subarray(0, sectionEnd), requestCount - messages.length);
    const publish = (request: Uint8Array) => publishDeferred(node, session, request);
    return new DeferredMessages(
      bytes.subarray(0, sectionEnd),
      messages,
      total - sectionEnd,
      publish,
      session.origin,
    );
  }

  /** Checks without decoding names whether a request other than the last looks like a message. */
  #mayHaveMessage(requests: RequestWalker, length: number): boolean {
    for (let at = 0; this.#budget > 0;) {
      this.#budget--;
      at = requests.endOf(at);
      if (at < 0 || at === length) break;
      if (requests.nameEndsWith("publish")) return true;
    }
    return false;
  }
}
