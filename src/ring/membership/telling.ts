/**
 * How members tell each other of the topology. A short document is in each hello. One of many
 * members would cost each link too much: a hello then says its version alone, who is one version
 * behind gets what has changed, and who is further behind gets all of it once.
 */
import type { LinkSession } from "../../link/link.ts";
import type { LinkRequests } from "../../link/requests.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import type { Accepted } from "./ballots.ts";
import { type Difference, differenceOf, withDifference } from "./differences.ts";
import { readDocument, type TopologyDocument } from "./document.ts";
import { encodeMessage, type TopologyMessage } from "./messages.ts";

/** Characters of a document that is in each hello, which has room for 128 KiB. */
const MAX_HELLO_LENGTH = 100_000;
/** Characters that each member takes in it at least. */
const LEAST_MEMBER_LENGTH = 120;

export class Telling {
  readonly #requests: Pick<LinkRequests, "tell">;
  readonly #maxHelloLength: number;
  #document: TopologyDocument | undefined;
  #before: TopologyDocument | undefined;
  #length: number | undefined;
  /** The answer to those that have the version before. */
  #changes: Uint8Array | undefined;
  /** What was sent last to one voter after the other. */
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

  /** Another document is the newest. */
  replace(document: TopologyDocument, before: TopologyDocument | undefined): void {
    this.#document = document;
    this.#before = before;
    this.#changes = undefined;
    this.#length = undefined;
  }

  /** Counted for the first hello or visitor with a document: mostly there is none. */
  get #isShort(): boolean {
    const { members = [] } = this.#document ?? {};
    if (members.length * LEAST_MEMBER_LENGTH > this.#maxHelloLength) return false;
    this.#length ??= JSON.stringify(this.#document ?? "").length;
    return this.#length <= this.#maxHelloLength;
  }

  /** What a hello says of it. */
  get facts(): Readonly<Record<string, unknown>> {
    const document = this.#document;
    if (document === undefined) return {};
    return this.#isShort ? { document } : { documentVersion: document.version };
  }

  /** Tells a peer all of it that is more than one version behind, unless the hello has. */
  tellNewest(session: LinkSession): void {
    if (this.#isShort || this.#document === undefined) return;
    const newest = encodeMessage({ type: "newest", document: this.#document });
    this.#requests.tell(session, REQUEST_KIND.topology, newest);
  }

  /** The answer to a member that has the version `since`. */
  after(since: number | undefined, present: TopologyDocument): Uint8Array {
    if (this.#before === undefined || since !== this.#before.version) return encodeMessage(present);
    this.#changes ??= encodeMessage(differenceOf(this.#before, present));
    return this.#changes;
  }

  /** A message for another member. */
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
 * A message that encode() has made: a proposal for another version than the next one has no
 * members, and gets no vote.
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

/** The version that a hello speaks of; 0: its node knows of no change. */
export function versionIn({
  document,
  documentVersion,
}: Readonly<Record<string, unknown>>): number {
  if (Number.isSafeInteger(documentVersion)) return documentVersion as number;
  return readDocument(document)?.version ?? 0;
}

/**
 * What Telling.after() and encode() make of a document; undefined: it is for a member that has
 * another version than `present`.
 */
export function readTold(json: unknown, present: TopologyDocument): TopologyDocument | undefined {
  const isDifference = typeof json === "object" && json !== null && "from" in json;
  if (!isDifference) return readDocument(json);
  const { next, members, without } = json as Difference;
  if (!Array.isArray(members) || !Array.isArray(without)) return undefined;
  // The others were read when they came.
  const changed = [present.members[0]!, ...members];
  if (readDocument({ ...next, members: changed }) === undefined) return undefined;
  return withDifference(present, json as Difference);
}
