/**
 * Calls and links between regions. A link is a WebSocket over a stub. It needs a single-use ticket
 * from an RPC call, which only code with the binding can make, so no forwarded request opens one.
 */
import { messageOf, RingletError } from "../../../base/errors.ts";
import { type CallDepth, CLIENT_DEPTH } from "../../../regions/call-depth.ts";
import type { PeerMarks } from "../../../regions/mark-limits.ts";
import { memberNameOf } from "../../../regions/members.ts";
import type { RegionName } from "../../../regions/places.ts";
import { withTimeout } from "../../../regions/timeout.ts";
import type { ByteStream } from "../../../transport/stream.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import type { WorkerResponse } from "../platform.ts";
import { opened } from "../socket.ts";
import type { RegionalConfig } from "./options.ts";

/** The result of each kind of call. */
export interface RegionReplies {
  /** The receiver's primary, if it belongs to a ring. The receiver does not wake. */
  primary: RegionName | undefined;
  /** Only exchanges the marks. The receiver does not wake. */
  marks: undefined;
  /** Wakes the receiver, and returns a ticket for one link. */
  ticket: string;
  /** Invites the receiver to the ring of the sender. */
  join: undefined;
  /** Makes the primary compare the members with its lists. */
  resume: undefined;
  /** Starts a delivery. Returns the receiver's mark, and the mark that the sender has confirmed. */
  deliver: { readonly written: bigint; readonly confirmed: bigint };
}

export interface RegionCall {
  readonly kind: keyof RegionReplies;
  readonly from: RegionName;
  /** Release 0.6.0 omits these two fields, and exchanges bare results instead of a RegionReply. */
  readonly marks?: Marks;
  readonly depth?: number;
}

/** The marks of a region, or "empty" if it belongs to no ring. */
export type Marks = PeerMarks | "empty";

export interface RegionReply {
  readonly marks: Marks;
  /** Undefined if an empty region cannot do what was asked. */
  readonly result: RegionReplies[RegionCall["kind"]];
}

export interface RegionLinksParts extends Pick<RegionalConfig, "stub"> {
  readonly depth: Pick<CallDepth, "call" | "noteEvent">;
  marksFor(region: RegionName): Marks;
  /** Called for each reply. If it throws, the call fails. */
  compare(region: RegionName, marks: Marks | undefined): void;
}

interface RegionStub {
  ringletRegion(call: RegionCall): Promise<unknown>;
  fetch(request: Request): Promise<WorkerResponse>;
}

const TICKET_HEADER = "ringlet-link-ticket";
const DEPTH_HEADER = "ringlet-call-depth";
const CALL_TIMEOUT_MS = 10_000;
/** Tickets of failed dials are never used, so the oldest ones are discarded. */
const MAX_TICKETS = 32;

export class RegionLinks {
  readonly #self: RegionName;
  readonly #parts: RegionLinksParts;
  readonly #tickets = new Map<string, RegionName>();

  constructor(self: RegionName, parts: RegionLinksParts) {
    this.#self = self;
    this.#parts = parts;
  }

  /** Resolves to undefined if the other region is empty. */
  async call<Kind extends RegionCall["kind"]>(to: RegionName, kind: Kind) {
    const call = this.#parts.depth.call(async (depth) => {
      const marks = this.#parts.marksFor(to);
      return this.#stub(to).ringletRegion({ kind, from: this.#self, marks, depth });
    });
    const reply = await withTimeout(webRuntime, CALL_TIMEOUT_MS, call);
    const { marks, result } = isRegionReply(reply) ? reply : { marks: undefined, result: reply };
    this.#parts.compare(to, marks);
    return result as RegionReplies[Kind] | undefined;
  }

  /** Opens a link, and wakes the other region. Rejects with RingletError DIAL_FAILED. */
  async dial(to: RegionName, timeoutMs: number): Promise<ByteStream> {
    const dialled = this.#dial(to);
    try {
      return await withTimeout(webRuntime, timeoutMs, dialled);
    } catch (cause) {
      dialled.then((late) => late.destroy()).catch(() => {});
      const message = `The region ${to} is unreachable: ${messageOf(cause)}`;
      throw new RingletError("DIAL_FAILED", message, { cause });
    }
  }

  issueTicket(to: RegionName): string {
    const ticket = crypto.randomUUID();
    this.#tickets.set(ticket, to);
    if (this.#tickets.size > MAX_TICKETS) this.#tickets.delete(this.#tickets.keys().next().value!);
    return ticket;
  }

  /** Answers a request for a link. Returns undefined without a valid ticket, or without `accept`. */
  answer(
    request: Request,
    accept: ((stream: ByteStream) => void) | undefined,
  ): Response | undefined {
    // A refused request is an event too, and later calls are nested in it.
    const depth = Number(request.headers.get(DEPTH_HEADER)) || CLIENT_DEPTH;
    this.#parts.depth.noteEvent(Math.max(depth, CLIENT_DEPTH));
    const ticket = request.headers.get(TICKET_HEADER) ?? "";
    const from = this.#tickets.get(ticket);
    if (from === undefined || accept === undefined) return undefined;
    this.#tickets.delete(ticket);
    const { 0: theirs, 1: ours } = new WebSocketPair();
    accept(opened(ours, memberNameOf(from)));
    return new Response(null, { status: 101, webSocket: theirs } as ResponseInit);
  }

  async #dial(to: RegionName): Promise<ByteStream> {
    const ticket = await this.call(to, "ticket");
    if (ticket === undefined) throw new Error("its storage is empty");
    const { status, webSocket } = await this.#parts.depth.call(async (depth) => {
      const headers = { upgrade: "websocket", [TICKET_HEADER]: ticket, [DEPTH_HEADER]: `${depth}` };
      return this.#stub(to).fetch(new Request("http://region/", { headers }));
    });
    if (webSocket === null) throw new Error(`it refused the link (HTTP status ${status})`);
    return opened(webSocket, memberNameOf(to));
  }

  #stub(region: RegionName): RegionStub {
    return this.#parts.stub(region) as unknown as RegionStub;
  }
}

const isRegionReply = (reply: unknown): reply is RegionReply =>
  typeof reply === "object" && reply !== null && "marks" in reply;
