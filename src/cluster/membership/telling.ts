/**
 * Chooses how the topology document is sent to other members. A short document is included in every
 * hello. A large cluster's document is too expensive to send on every link, so the hello then
 * carries only the version. A member that is one version behind receives the difference, and a
 * member that is further behind receives the whole document once.
 */
import type { LinkSession } from "../../link/link.ts";
import type { LinkRequests } from "../../link/requests.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import type { Accepted } from "./ballots.ts";
import { type Difference, differenceOf, withDifference } from "./differences.ts";
import { readDocument, type TopologyDocument } from "./document.ts";
import { encodeMessage, type TopologyMessage } from "./messages.ts";

/** The maximum length, in characters, of a document in a hello. A hello can hold 128 KiB. */
const MAX_HELLO_LENGTH = 100_000;
/** The minimum number of characters that one member takes up in a document. */
const LEAST_MEMBER_LENGTH = 120;

export class Telling {
  readonly #requests: Pick<LinkRequests, "tell">;
  readonly #maxHelloLength: number;
  #document: TopologyDocument | undefined;
  #before: TopologyDocument | undefined;
  #length: number | undefined;
  /** The cached response for members that have the previous version. */
  #changes: Uint8Array | undefined;
  /** The last encoded "accept" message, cached because it is sent to every voter. */
  #accept: { readonly accepted: Accepted; readonly bytes: Uint8Array } | undefined;

  constructor(
    requests: Pick<LinkRequests, "tell">,
    document: TopologyDocument | undefined,
    maxHelloLength = MAX_HELLO_LENGTH,
  ) {
    this.#requests = requests;
    this.#maxHelloLength = maxHelloLength;
    if (document !== undefined) this.replace(document, undefined);
  }

  /** Switches to a new document. */
  replace(document: TopologyDocument, before: TopologyDocument | undefined): void {
    this.#document = document;
    this.#before = before;
    this.#changes = undefined;
    this.#length = undefined;
  }

  /**
   * True if the document fits into a hello. The length is computed on first use, because most
   * versions are never sent to a new peer or visitor.
   */
  get #isShort(): boolean {
    const { members = [] } = this.#document ?? {};
    if (members.length * LEAST_MEMBER_LENGTH > this.#maxHelloLength) return false;
    this.#length ??= JSON.stringify(this.#document ?? "").length;
    return this.#length <= this.#maxHelloLength;
  }

  /** The topology fields of a hello. */
  get facts(): Readonly<Record<string, unknown>> {
    const document = this.#document;
    if (document === undefined) return {};
    return this.#isShort ? { document } : { documentVersion: document.version };
  }

  /** Sends the whole document to a peer that is too far behind, unless the hello contained it. */
  tellNewest(session: LinkSession): void {
    if (this.#isShort || this.#document === undefined) return;
    const newest = encodeMessage({ type: "newest", document: this.#document });
    this.#requests.tell(session, REQUEST_KIND.topology, newest);
  }

  /** Returns the response to a "get" from a member that has version `since`. */
  after(since: number | undefined, present: TopologyDocument): Uint8Array {
    if (this.#before === undefined || since !== this.#before.version) return encodeMessage(present);
    this.#changes ??= encodeMessage(differenceOf(this.#before, present));
    return this.#changes;
  }

  /** Encodes a message. The document in an "accept" is encoded as a difference from `present`. */
  encode(message: TopologyMessage, present: TopologyDocument): Uint8Array {
    if (message.type !== "accept") return encodeMessage(message);
    const { accepted, ...rest } = message;
    if (this.#accept?.accepted !== accepted) {
      const changes = differenceOf(present, accepted.document);
      const bytes = encodeMessage({ ...rest, accepted: { ...accepted, document: changes } });
      this.#accept = { accepted, bytes };
    }
    return this.#accept!.bytes;
  }
}

/**
 * Restores a message from Telling.encode(). A proposal for any version other than the next one
 * cannot be restored, so it is given no members and will not receive a vote.
 */
export function decode(
  message: TopologyMessage | undefined,
  present: TopologyDocument,
): TopologyMessage | undefined {
  if (message?.type !== "accept") return message;
  const { accepted, ...rest } = message;
  const { ballot, document } = accepted;
  const { next } = document as unknown as Difference;
  const told = readTold(document, present) ?? { ...next, members: [] };
  return { ...rest, accepted: { ballot, document: told } };
}

/** Returns the topology version in a hello, or 0 if its sender knows of no membership change. */
export function versionIn({
  document,
  documentVersion,
}: Readonly<Record<string, unknown>>): number {
  if (Number.isSafeInteger(documentVersion)) return documentVersion as number;
  return readDocument(document)?.version ?? 0;
}

/**
 * Reads a document or difference produced by Telling.after() or Telling.encode(). Returns undefined
 * if it is invalid, or is a difference from a version other than `present`.
 */
export function readTold(json: unknown, present: TopologyDocument): TopologyDocument | undefined {
  const isDifference = typeof json === "object" && json !== null && "from" in json;
  if (!isDifference) return readDocument(json);
  const { next, members, without } = json as Difference;
  if (!Array.isArray(members) || !Array.isArray(without)) return undefined;
  // Validate only the changed members. The others were validated when they were received.
  const changed = [present.members[0]!, ...members];
  if (readDocument({ ...next, members: changed }) === undefined) return undefined;
  return withDifference(present, json as Difference);
}
