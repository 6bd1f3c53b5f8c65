// Gives each HTTP request a client of the RESP door that has the request's credentials.

import type { Runtime } from "../../base/runtime.ts";
import { TurnBudget } from "../../base/turn-budget.ts";
import { notSent } from "../../client/not-sent.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import type { RequestLimits } from "../../codec/request-writer.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { ResponseSocket } from "../admin-http/page.ts";
import { failure, reply, type WebAnswer } from "./commands.ts";
import type { JsonCommand } from "./json-command.ts";
import type { EndSignal } from "./plain-http.ts";
import { ResponseClient } from "./response-client.ts";

/** The RESP door's side of a client. */
export interface AcceptedClient {
  readonly session: { readonly isRestricted: boolean };
  readonly isRefused?: boolean;
  readonly output?: { countBufferedReplies(): void; countUnencoded(bytes: number): void };
  /** Counts ByteStream.heldBytes again. */
  countHeldInput?(): void;
}

export interface RequestClientsParts {
  readonly runtime: Pick<Runtime, "after" | "nextTurn" | "buffers">;
  readonly codec: ClientCodec;
  /** The size limits of a command. */
  readonly limits: RequestLimits;
  /** Hands a client to the RESP door. Returns its connection, unless the door refuses it. */
  readonly accept: (stream: ByteStream) => AcceptedClient | undefined;
}

export interface RequestClient {
  readonly connection: ResponseClient;
  accepted: AcceptedClient | undefined;
  /** True if an earlier request has logged the client in, and chosen its protocol. */
  isReused: boolean;
}

/** Passes a client from one request to the next. See idle-clients.ts. */
export interface ClientLease {
  /** The client of an earlier request, if its login is still valid. */
  readonly client: RequestClient | undefined;
  /** Takes the client after the response has been sent, and stores or closes it. */
  giveBack(client: RequestClient): void;
}

export interface Requester extends Pick<ByteStream, "remoteAddress" | "probePeer"> {
  /** The password or ticket. */
  readonly secret: string | Uint8Array | undefined;
  readonly signal: EndSignal;
  readonly socket?: ResponseSocket | undefined;
  /** Without a lease, the request gets a new client, which closes with the request. */
  readonly lease?: ClientLease | undefined;
}

/** Encoding this much as JSON delays the other clients by up to 10 ms. */
const ENCODED_TURN_BYTES = 1024 * 1024;

export class RequestClients {
  readonly #parts: RequestClientsParts;
  readonly #encoding: TurnBudget;

  constructor(parts: RequestClientsParts) {
    this.#parts = parts;
    this.#encoding = new TurnBudget(parts.runtime, ENCODED_TURN_BYTES);
  }

  /** Runs `work` on a client, which stays with the request until the response has been sent. */
  async run(
    requester: Requester,
    work: (client: RequestClient) => Promise<WebAnswer>,
  ): Promise<WebAnswer> {
    const client = requester.lease?.client ?? this.#newClient(requester);
    const { connection, isReused } = client;
    const end = useUntilAborted(client, requester);
    let answer: WebAnswer | undefined;
    try {
      const { secret } = requester;
      // Queue the commands before the door accepts the client, so that they receive the reason if
      // it refuses.
      const login =
        isReused || secret === undefined ? undefined : reply(connection, ["AUTH", secret]);
      const done = work(client);
      if (!isReused) client.accepted = this.#parts.accept(connection);
      if (login !== undefined) {
        done.catch(() => {});
        const greeting = await login;
        if (greeting.type === "error") return failure(greeting.text);
      }
      answer = await done;
      return client.accepted?.isRefused ? { ...answer, isRefused: true } : answer;
    } finally {
      end(answer?.body);
    }
  }

  /** Throws the error with which a client would refuse one of the commands, if there is any. */
  requireSendable(commands: readonly JsonCommand[]): void {
    const { codec, limits } = this.#parts;
    try {
      for (const command of commands) codec.writeRequest(command, limits);
    } catch (error) {
      throw notSent(error);
    }
  }

  #newClient({ remoteAddress, probePeer, socket }: Requester): RequestClient {
    const { codec, limits, runtime } = this.#parts;
    const connection = new ResponseClient({
      codec,
      limits,
      remoteAddress,
      probePeer,
      isWhole: true,
    });
    const client: RequestClient = { connection, accepted: undefined, isReused: false };
    if (socket === undefined) return client;
    connection.quietSince = socket.quietSince;
    const countWaiting = (bytes: number) => client.accepted?.output?.countUnencoded(bytes);
    connection.pacing = { budget: this.#encoding, pool: runtime.buffers, countWaiting };
    return client;
  }
}

/**
 * Closes the client if its request is aborted. Returns the function to call with the body of the
 * response, or with undefined if the login or the request has failed.
 */
function useUntilAborted(client: RequestClient, { signal, socket, lease }: Requester) {
  const { connection } = client;
  let isAnswered = false;
  let isReleased = false;
  const release = () => {
    if (isReleased) return;
    isReleased = true;
    if (!isAnswered || lease === undefined) return connection.hangUp();
    connection.forgetResponse();
    lease.giveBack(client);
  };
  signal.addEventListener("abort", release);
  if (signal.aborted) release();
  return (body: WebAnswer["body"] | undefined): void => {
    if (body instanceof ReadableStream) {
      // A subscriber that had to wait for its turn would fall behind the publishers.
      connection.endPacing();
      return;
    }
    isAnswered = body !== undefined;
    if (body === undefined || socket === undefined) {
      release();
      return;
    }
    connection.holdResponse(socket, body.length);
    client.accepted?.output?.countBufferedReplies();
  };
}
