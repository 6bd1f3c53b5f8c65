// The client connection through which operator commands reach a node, over TCP, TLS, a Unix
// socket, a WebSocket or the peer port of an instance.

import { isIP } from "node:net";
import { RingletError } from "../../base/errors.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import type { HostPort } from "../../base/host-port.ts";
import { infoFieldsOf } from "../../base/info-fields.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import { plainReply, type Reply } from "../../client/plain-reply.ts";
import { StreamClient } from "../../client/stream-client.ts";
import type { Codec } from "../../codec/codec.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { loadCodec } from "../../runtime/node/codec.ts";
import { SharedBuffers, TcpStream, timeoutError } from "../../runtime/node/net/tcp-stream.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import { CannotAskError, CannotManageError, LoginRefusedError } from "../refusals.ts";
import { addressOf, type NodeAccess } from "./node-access.ts";
import { releaseRefusal } from "./node-release.ts";
import { readTlsFiles, type TlsFiles } from "./tls-files.ts";

/** The timeout for connecting, and for the reply to the first command, in ms. */
const CONNECT_TIMEOUT_MS = 10_000;

/** Matches the errors with which a node refuses a connection, as opposed to a single command. */
const REFUSAL = /^(?:NOAUTH|WRONGPASS|DENIED|ERR (?:max number of clients|invalid password|TLS))/;
/** Matches the start of the error with which an instance gives up a connection. */
const NO_OWNER = /^CLUSTERDOWN .*? no owner is available: /;
/** Matches the reply to AUTH from a node that needs no password. */
export const NO_PASSWORD = /without any password configured|no password is set/;

/** After this time without a reply, in ms, the peer may be an HTTP server that waits for more. */
const NUDGE_MS = 1000;

const PROTOCOL_ADVICE =
  "Give its client address (its --listen), not its peer address, or the http:// or https:// URL of a Durable Object. If it requires TLS, use a rediss:// URL or --cacert. For the peer address of an application instance, use --instance";
const WAIT_ADVICE = "If it may be waiting for a bucket or an owner, run `ringlet status`. ";
const STALL_ADVICE =
  "A slow disk or processor, or CLIENT PAUSE, can delay all replies. The node's log and `ringlet status --stats <host:port>` then name the cause. ";
const INSTANCE_ADVICE = "Its owner may be down or blocked: try again, or give another instance";
const WEB_ADVICE =
  "Give the URL at which clients connect. A Worker must remove a path prefix before it passes the request to its object";

/** A client that notices if its first reply comes from an HTTP server. */
class OperatorClient extends StreamClient {
  /** Receives the events of the stream instead of this client. */
  successor: StreamHandler | undefined;
  /** These two are described at `Client` in node-connection.ts. */
  filter: ((bytes: Uint8Array) => Uint8Array) | undefined;
  receivedBytes = 0;
  readonly #joined = new GrowingBytes();

  /** Reuses one buffer, because an import would otherwise allocate one for each write. */
  protected override join(requests: readonly Uint8Array[]): Uint8Array {
    if (requests.length === 1) return requests[0]!;
    this.#joined.length = 0;
    for (const request of requests) this.#joined.add(request);
    return this.#joined.taken;
  }

  override closed(error?: Error): void {
    if (this.successor === undefined) super.closed(error);
    else this.successor.closed(error);
  }

  override ended(): void {
    if (this.successor === undefined) super.ended();
    else this.successor.ended();
  }

  override received(bytes: Uint8Array): void {
    if (this.successor !== undefined) {
      this.successor.received(bytes);
      return;
    }
    // No reply of RESP starts with the first letter of "HTTP/1.1".
    if (this.receivedBytes === 0 && bytes[0] === "H".charCodeAt(0)) {
      this.fail(new RingletError("IS_HTTP", "it is an HTTP server"));
    } else super.received(this.filter?.(bytes) ?? bytes);
    this.receivedBytes += bytes.length;
  }
}

export class NodeSession {
  readonly client: OperatorClient;
  /** The node's address, for messages. It never contains credentials. */
  readonly at: string;
  readonly #stream: ByteStream;

  private constructor(codec: Codec, stream: ByteStream, at: string) {
    this.client = new OperatorClient(codec, Promise.resolve(stream));
    this.#stream = stream;
    this.at = at;
  }

  /**
   * Connects, and unless `logsIn` is false, authenticates and checks the node's release. Rejects
   * with CannotAskError or its subclasses LoginRefusedError and OldNodeError. With `isStatusQuery`,
   * a node answers even while it waits for its bucket, but only the commands of a StatusQuery.
   */
  static async open(
    access: NodeAccess,
    codec: Codec = loadCodec(),
    { logsIn = true, isStatusQuery = false } = {},
  ): Promise<NodeSession> {
    const at = addressOf(access);
    const stream = await dial(access).catch((error: unknown) => {
      if (error instanceof CannotAskError) throw error;
      const why = dialFailure(error as NodeJS.ErrnoException, access);
      throw new CannotAskError(`the node at ${at} does not answer: ${why}`, { cause: error });
    });
    const session = new NodeSession(codec, stream, at);
    try {
      await session.#greet(access, logsIn, isStatusQuery);
      if (logsIn) await session.#checkRelease();
      return session;
    } catch (error) {
      stream.destroy();
      throw error;
    }
  }

  /** Like open(), for a connection that uses the keys of all members. */
  static async openForKeys(access: NodeAccess, codec: Codec): Promise<NodeSession> {
    const session = await NodeSession.open(access, codec);
    // Redis and Valkey reply with an error, which is ignored.
    if (access.web === undefined) await session.ask(["RINGLET", "FORWARD"]);
    return session;
  }

  async #greet(access: NodeAccess, logsIn: boolean, isStatusQuery: boolean): Promise<void> {
    const { user, passwordFrom, web, tls, instance } = access;
    const [stream, password] = [this.#stream, logsIn ? access.password : undefined];
    const hello = password === undefined ? ["PING"] : ["AUTH", ...(user ? [user] : []), password];
    const seconds = CONNECT_TIMEOUT_MS / 1000;
    const timer = setTimeout(
      () => this.client.fail(new RingletError("DIAL_TIMEOUT", `no reply for ${seconds} seconds`)),
      CONNECT_TIMEOUT_MS,
    );
    const nudge = setTimeout(() => {
      // An empty line ends the head of an HTTP request, which is then refused. A node ignores it.
      if (!web) stream.write(Buffer.from("\r\n"));
      if (isStatusQuery) this.ask(["RINGLET", "DESCRIBE"]).catch(() => {});
    }, NUDGE_MS);
    const reply = await this.#send(hello, ({ code, message }) => {
      if (code === "IS_HTTP") {
        const scheme = tls !== undefined || this.at.endsWith(":443") ? "https" : "http";
        return `${message}. For a Durable Object or a web listener, give the URL ${scheme}://${this.at}. Give its client address (its --listen) if it is a server`;
      }
      const what = code === "CLOSED" ? "it closed the connection" : message;
      const mayWait = code === "DIAL_TIMEOUT" && !isStatusQuery;
      const stall = code === "DIAL_TIMEOUT" && isStatusQuery ? STALL_ADVICE : "";
      return `${what}. ${mayWait ? WAIT_ADVICE : stall}${instance ? INSTANCE_ADVICE : web ? WEB_ADVICE : PROTOCOL_ADVICE}`;
    })
      .then(plainReply)
      .finally(() => {
        clearTimeout(timer);
        clearTimeout(nudge);
      });
    if (!(reply instanceof RingletError) || NO_PASSWORD.test(reply.message)) return;
    if (NO_OWNER.test(reply.message)) {
      throw new CannotAskError(
        `the instance at ${this.at} reaches no owner, so nothing was run: ${reply.message.replace(NO_OWNER, "")}`,
      );
    }
    if (!logsIn && reply.message.startsWith("NOAUTH")) return;
    // A node that is loading or has no quorum may fail PING, and still runs operator commands.
    if (password === undefined && !REFUSAL.test(reply.message)) return;
    const advice = loginAdvice(reply.message, passwordFrom);
    const message =
      advice === "" ? reply.message : `${reply.message.replace(/\.$/, "")}. ${advice}`;
    throw new LoginRefusedError(this.at, new RingletError(reply.code, message));
  }

  async #checkRelease(): Promise<void> {
    const info = async (...sections: string[]) =>
      infoFieldsOf(replyText(await this.ask(["INFO", ...sections])));
    const refusal = releaseRefusal(this.at, await info("server"));
    if (refusal === undefined) return;
    // A standalone node in proxy mode passes INFO server to its backend, which may be of any release.
    const own = await info("backend", "ring");
    if (own.get("backend_enabled") !== "1" || own.get("ring_enabled") === "1") throw refusal;
  }

  /**
   * Sends a command and resolves to its reply, where an error reply is a RingletError. Rejects with
   * CannotAskError if no reply arrives.
   */
  async ask(command: readonly RequestArgument[]): Promise<Reply> {
    return plainReply(await this.#send(command, ({ message }) => message));
  }

  /** Like ask(), but rejects with CannotManageError if the reply is an error. */
  async manage(command: readonly RequestArgument[]): Promise<Reply> {
    const reply = await this.ask(command);
    if (reply instanceof RingletError) throw new CannotManageError(reply.message, { cause: reply });
    return reply;
  }

  #send(
    command: readonly RequestArgument[],
    explain: (error: RingletError) => string,
  ): Promise<RespValue> {
    return new Promise((resolve, reject) => {
      this.client.send(command, resolve, (cause) => {
        const message = `the node at ${this.at} does not answer: ${explain(cause)}`;
        reject(new CannotAskError(message, { cause }));
      });
    });
  }

  /** Passes the connection to another handler. The session cannot be used afterwards. */
  handOver(handler: StreamHandler): ByteStream {
    this.client.successor = handler;
    return this.#stream;
  }

  close(): void {
    this.client.hangUp();
  }
}

/**
 * Runs a single command on a new connection. Resolves to the reply, where an error reply or a
 * refused login is a RingletError. Rejects with CannotAskError if no reply arrives.
 */
export async function askNode(
  access: NodeAccess,
  command: readonly string[],
  codec?: Codec,
): Promise<Reply> {
  let session: NodeSession | undefined;
  try {
    session = await NodeSession.open(access, codec);
    return await session.ask(command);
  } catch (error) {
    if (error instanceof LoginRefusedError) return error.reply;
    throw error;
  } finally {
    session?.close();
  }
}

/**
 * Runs all requests of an operator command on one connection. A shared port or a load balancer
 * passes each new connection to another member, which may not know of the previous request yet.
 * Rejects with CannotAskError, or with the error of `work`.
 */
export async function withSession<T>(
  access: NodeAccess,
  work: (session: NodeSession) => Promise<T>,
  options?: { readonly isStatusQuery: boolean },
): Promise<T> {
  const session = await NodeSession.open(access, undefined, options);
  try {
    return await work(session);
  } finally {
    session.close();
  }
}

/** Returns a string or integer reply as text. */
export const replyText = (reply: unknown): string =>
  reply instanceof Uint8Array ? decodeUtf8(reply) : String(reply);

/** Opens a connection over TCP, TLS, a Unix socket, a WebSocket or the peer port of an instance. */
export async function dial(access: NodeAccess): Promise<ByteStream> {
  const { node, tls, web, instance } = access;
  if (instance !== undefined) {
    return (await import("./instance-access.ts")).dialInstance({ ...access, instance });
  }
  if (web !== undefined) return (await import("./web-access.ts")).dialWeb({ ...access, web });
  return tls === undefined || "path" in node
    ? TcpStream.dialled(node, CONNECT_TIMEOUT_MS, new SharedBuffers())
    : dialTls(node, readTlsFiles(tls));
}

async function dialTls({ host, port }: HostPort, files: TlsFiles): Promise<TcpStream> {
  const { connect } = await import("node:tls");
  const socket = connect({ host, port, ...files, ...(isIP(host) === 0 && { servername: host }) });
  socket.setNoDelay(true);
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => socket.destroy(timeoutError(CONNECT_TIMEOUT_MS)),
      CONNECT_TIMEOUT_MS,
    );
    socket.on("error", reject).on("close", () => clearTimeout(timer));
    socket.once("secureConnect", () => {
      clearTimeout(timer);
      resolve(TcpStream.secured(socket, new SharedBuffers()));
    });
  });
}

/** Explains why a connection could not be opened, and what to do. */
function dialFailure(error: NodeJS.ErrnoException, { node, tls, web }: NodeAccess): string {
  const { code = "", message } = error;
  const otherAddress = web
    ? "check the URL"
    : "give its client address with --node <host:port>. A Durable Object needs its http:// or https:// URL, and an application instance --instance <peer address>";
  if (web && tls && /^EPROTO$|WRONG_VERSION|PACKET_LENGTH/.test(code)) {
    return `the TLS handshake failed (${code}). If it does not use TLS, use an http:// URL`;
  }
  if (web && /^(?:ECONNRESET$|HPE_)/.test(code)) {
    const other = tls ? "If it does not use TLS, use http://" : "If it uses TLS, use https://";
    return `it sent no HTTP response (${code}). ${other}. For the --listen address of a server, use redis:// or rediss://`;
  }
  switch (code) {
    case "ECONNREFUSED":
    case "ENOENT":
      return `nothing listens there (${code}). Start the node, or ${otherAddress}. A node that is still waiting for its bucket or its cluster answers only \`ringlet status --stats\``;
    case "EAI_AGAIN":
      return `the host name does not resolve (${code}), because the DNS lookup timed out or the name server failed. Check the name servers, or use an IP address`;
    case "ENOTFOUND":
      return `the host name does not resolve (${code}). Check its spelling, or use an IP address`;
  }
  if ("path" in node) return `${message}. Check the path and the permissions of the socket`;
  const ofTls = tls && tlsFailure(error, "--node", "--");
  if (ofTls !== undefined) return ofTls;
  const plain = tls === undefined ? "" : " and that it uses TLS";
  return `${message}. Check that this machine can reach it${plain}, or ${otherAddress}`;
}

/**
 * Explains a failed TLS handshake, or returns undefined for another error. `prefix` starts the names
 * of the TLS flags.
 */
export function tlsFailure(
  { code = "", message }: NodeJS.ErrnoException,
  addressFlag: string,
  prefix: string,
): string | undefined {
  const flags = `${prefix}cacert, ${prefix}cert and ${prefix}key`;
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    return `its certificate is for another host. Give ${addressFlag} a name or address from the certificate (${message})`;
  }
  if (/^ECONNRESET$|WRONG_VERSION|PACKET_LENGTH|RECORD/.test(code)) {
    return `the TLS handshake failed (${code}). If it does not use TLS, use a redis:// URL and leave out ${flags}`;
  }
  if (code.startsWith("ERR_")) return `TLS failed (${code}). Check ${flags}`;
  if (!code.includes("_") || code.startsWith("EAI_")) return undefined;
  return `its certificate is not trusted (${message}). Give ${prefix}cacert <file> with the CA that has signed it`;
}

export function loginAdvice(refusal: string, passwordFrom: string | undefined): string {
  if (refusal.startsWith("NOAUTH"))
    return "Set RINGLET_PASSWORD to the node's password, or to a ticket";
  if (refusal.startsWith("WRONGPASS") && passwordFrom !== undefined) {
    return `Check the credentials in ${passwordFrom}`;
  }
  if (refusal.endsWith("max number of clients reached")) {
    return "The node is at maxclients: close leaked connections or raise the limit. Its HTTP address and the other members still report its status";
  }
  return refusal.includes("certificate") ? "Give --cert <file> and --key <file>" : "";
}
