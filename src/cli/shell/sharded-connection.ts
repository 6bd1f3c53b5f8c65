// Sends the commands of `ringlet cli` to sharded Durable Objects. A WebSocket reaches only one
// shard, so each command is a request to the HTTP API, where the Worker routes it.

import type { HostPort } from "../../base/host-port.ts";
import { type Bytes, bytesOf, decoded } from "../../client/text/bytes.ts";
import { isError, parseReplies, type Reply } from "../../client/text/replies.ts";
import { httpRequest } from "../connect/http-request.ts";
import { readTlsFiles } from "../connect/tls-files.ts";
import type { WebAccess } from "../connect/web-access.ts";
import { Connection } from "./connection.ts";

/** The commands that have an effect only on a lasting connection. */
const NEEDS_CONNECTION =
  /^(?:multi|exec|discard|(?:un)?watch|select|hello|reset|monitor|[ps]?(?:un)?subscribe)$/i;

export class ShardedConnection extends Connection {
  readonly #access: WebAccess;
  readonly #cancel = new AbortController();
  /** The password, the ticket or "user:password". */
  #login: string | undefined;
  /** Each command waits for the previous one, because HTTP requests can overtake each other. */
  #lastRequest = Promise.resolve();

  constructor(access: WebAccess) {
    super();
    this.#access = access;
  }

  send(args: readonly Bytes[]): void {
    this.#lastRequest = this.#lastRequest
      .then(() => this.#run(args))
      .then(
        (reply) => this.deliver([reply]),
        (error: Error) => this.close(error.message),
      );
  }

  override close(reason?: string): void {
    super.close(reason);
    this.#cancel.abort();
  }

  async #run(args: readonly Bytes[]): Promise<Reply> {
    const words = args.map(decoded);
    if (words.includes(undefined)) {
      return { error: "ERR nothing was sent: sharded Durable Objects take only UTF-8 arguments" };
    }
    const name = words[0]!.toUpperCase();
    if (NEEDS_CONNECTION.test(name)) {
      const why = `${name} needs a connection, and sharded Durable Objects are reached over HTTP`;
      return { error: `ERR nothing was sent: ${why}` };
    }
    if (name !== "AUTH") return this.#request(words, this.#login);
    const login = words.slice(1).join(":");
    const reply = await this.#request(["PING"], login);
    if (isError(reply)) return reply;
    this.#login = login;
    return { status: "OK" };
  }

  async #request(words: readonly unknown[], login: string | undefined): Promise<Reply> {
    const { node, web, tls } = this.#access;
    // URLs end up in logs, so the query is used only for what a bearer token cannot hold.
    const isBearer = /^[!-~]+$/.test(login ?? "");
    const token = login && !isBearer ? `_token=${encodeURIComponent(login)}` : "";
    const query = [web.query.slice(1), token].filter(Boolean).join("&");
    const path = web.path.replace(/(?:\/client)?\/*$/i, "/") + (query && `?${query}`);
    const { status, body } = await httpRequest(node as HostPort, path, {
      https: tls && readTlsFiles(tls),
      headers: {
        "upstash-response-format": "resp2",
        ...(isBearer && { authorization: `Bearer ${login}` }),
      },
      body: JSON.stringify(words),
      signal: this.#cancel.signal,
      encoding: "latin1",
    });
    const [reply] = status === 200 ? parseReplies(body) : [errorIn(body)];
    if (reply === undefined) throw new Error(`HTTP status ${status}, without a reply`);
    return reply;
  }
}

function errorIn(body: Bytes): Reply | undefined {
  try {
    const { error } = JSON.parse(decoded(body) ?? "");
    return typeof error === "string" ? { error: bytesOf(error) } : undefined;
  } catch {
    return undefined;
  }
}
