/**
 * Posts the pipelines of a stateless client to one of its addresses. A Worker cannot share a
 * promise, a timer or a socket between requests, so only plain values outlast a call.
 */
import { realNowOf } from "../../base/application-time.ts";
import { messageOf, RingletError } from "../../base/errors.ts";
import { READ_COMMANDS } from "../../base/generated/commands.ts";
import type { Timer } from "../../base/runtime.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import { AFTER_REFUSED_SELECT, FORMAT_HEADER, withoutPadding } from "../../client/http/protocol.ts";
import { replyError } from "../../client/plain-reply.ts";
import { outcomeUnknown, PATIENCE_MS, SCRIPT } from "../../edge/requests.ts";
import { fetchTicket, type PasswordSource, type TicketRuntime } from "../../edge/tickets.ts";
import { ClientToken, withToken } from "../../regions/client-token.ts";
import { credentialsOf, httpUrl, readUrl } from "../web/node-url.ts";

export interface HttpMembersParts {
  readonly runtime: TicketRuntime;
  readonly addresses: readonly string[];
  readonly password: PasswordSource;
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
}

/** A response whose body has been read. */
interface Answer {
  readonly response: Response;
  readonly body: Uint8Array<ArrayBuffer>;
}

/** A write goes to an address without a probe if the address has answered within this many ms. */
const HEARD_MS = 1000;
/** The wait for a response before its member is probed, in ms. See FailureDetector. */
const PROBE_MS = { command: 2000, script: 3500 } as const;
/** The other addresses are probed if the current one has not answered after this many ms. */
const PROBE_OTHERS_MS = 1000;
/** The timeout of a probe, in ms. */
const PROBE_TIMEOUT_MS = 8000;

const READS: ReadonlySet<string> = /* @__PURE__ */ new Set(READ_COMMANDS);
const OK = "+OK\r\n";

export class HttpMembers {
  readonly #parts: HttpMembersParts;
  readonly #token = new ClientToken();
  #current: string;
  /** When the current address last answered. This time and the next are in ms of the wall clock. */
  #heardAt = 0;
  #ticket = { password: "", renewAt: 0 };
  /** The databases that the address and the password in #selectedBy may select. */
  readonly #selectable = new Set<number>();
  #selectedBy = "";

  constructor(parts: HttpMembersParts) {
    this.#parts = parts;
    this.#current = parts.addresses[0]!;
  }

  /** Implements Post for one database. Only a pipeline of reads is sent more than once. */
  async post(database: number, pipeline: string, signal: AbortSignal): Promise<Response> {
    const { addresses, runtime } = this.#parts;
    const names = (JSON.parse(pipeline) as string[][]).map(([name]) => name!.toLowerCase());
    const isRead = names.every((name) => READS.has(name));
    const probeMs = PROBE_MS[names.some((name) => SCRIPT.test(name)) ? "script" : "command"];
    const password = await this.#password();
    // A failed fetch() does not tell whether the request was sent, so a write checks first.
    if (!isRead && addresses.length > 1 && realNowOf(runtime) - this.#heardAt > HEARD_MS) {
      await this.#findMember(password, signal);
    }
    for (let attempts = addresses.length; ; attempts--) {
      const address = this.#current;
      let isSent = false;
      const exchange = (body: string) => this.#exchange(address, password, body, probeMs, signal);
      try {
        const refusal = await this.#checkDatabase(database, `${address} ${password}`, exchange);
        isSent = refusal === undefined;
        const select = database === 0 ? "" : `["SELECT",${database}],`;
        const { response, body } = refusal ?? (await exchange(`[${select}${pipeline.slice(1)}`));
        if (response.status === 401) this.#ticket.renewAt = 0;
        if (response.status >= 500) this.#leave(address);
        if (response.status >= 500 && (isRead || !isSent) && attempts > 1) continue;
        const hasSelect = database !== 0 && response.ok;
        return new Response(hasSelect ? this.#afterSelect(body) : body, response);
      } catch (error) {
        const isLost = error instanceof RingletError && error.code.startsWith("DIAL_");
        if (!isLost || signal.aborted) throw error;
        this.#leave(address);
        if (isSent && !isRead) throw outcomeUnknown(error);
        if (attempts === 1) throw error;
      }
    }
  }

  async #password(): Promise<string> {
    const { runtime, password: source } = this.#parts;
    const now = realNowOf(runtime);
    if (now < this.#ticket.renewAt) return this.#ticket.password;
    const { password, expiresAt } = await fetchTicket(source, runtime);
    // Nothing tells how long a plain password is valid, so it is not cached.
    this.#ticket = { password, renewAt: Number.isFinite(expiresAt) ? (now + expiresAt) / 2 : 0 };
    return password;
  }

  /**
   * Tries SELECT alone, because a member of 0.9.0 continues a pipeline in database 0 after a refusal.
   * Throws the error reply, or returns the response if the whole request has failed.
   */
  async #checkDatabase(
    database: number,
    login: string,
    exchange: (body: string) => Promise<Answer>,
  ): Promise<Answer | undefined> {
    if (database === 0 || (login === this.#selectedBy && this.#selectable.has(database))) return;
    const answer = await exchange(`[["SELECT",${database}]]`);
    if (!answer.response.ok) return answer;
    const reply = decodeUtf8(withoutPadding(answer.body));
    if (reply !== OK) throw replyError(reply.slice(1).trimEnd());
    if (login !== this.#selectedBy) this.#selectable.clear();
    this.#selectedBy = login;
    this.#selectable.add(database);
    return undefined;
  }

  #afterSelect(body: Uint8Array): Uint8Array<ArrayBuffer> {
    const replies = withoutPadding(body);
    if (decodeUtf8(replies.subarray(0, OK.length)) === OK) return replies.slice(OK.length);
    this.#selectable.clear();
    const [refusal, next] = decodeUtf8(replies).split("\r\n", 2);
    if (next?.startsWith(AFTER_REFUSED_SELECT, 1)) throw replyError(refusal!.slice(1));
    throw new RingletError(
      "OUTCOME_UNKNOWN",
      "the node refused SELECT, so the command may have run in database 0: check the permissions",
    );
  }

  /** Sends a request, and gives it up if its member stops answering probes. */
  async #exchange(
    address: string,
    password: string,
    body: string,
    probeMs: number,
    cancelled: AbortSignal,
  ): Promise<Answer> {
    const { runtime } = this.#parts;
    const ending = new AbortController();
    const signal = AbortSignal.any([cancelled, ending.signal]);
    const giveUp = () => ending.abort(notResponding());
    const limit = runtime.after(PATIENCE_MS.script, giveUp);
    let timer: Timer | undefined;
    const watch = () => {
      timer = runtime.after(probeMs, () => {
        const found = (member: string) => {
          if (member !== address) giveUp();
          else if (!signal.aborted) watch();
        };
        this.#findMember(password, signal, address).then(found, giveUp);
      });
    };
    watch();
    try {
      return await this.#fetch(address, password, body, signal);
    } finally {
      limit.cancel();
      timer?.cancel();
      ending.abort();
    }
  }

  /** Makes the first address that answers a probe the current one. `first` has a head start. */
  async #findMember(password: string, cancelled: AbortSignal, first = this.#current) {
    const { runtime, addresses } = this.#parts;
    const ending = new AbortController();
    const signal = AbortSignal.any([cancelled, ending.signal]);
    const probe = async (address: string) => {
      const { response } = await this.#fetch(address, password, '[["PING"]]', signal);
      if (response.status < 500) return address;
      throw new RingletError("DIAL_FAILED", `the node is not available (HTTP ${response.status})`);
    };
    const timers = [runtime.after(PROBE_TIMEOUT_MS, () => ending.abort(notResponding()))];
    const own = probe(first);
    const isLate = new Promise<void>((resolve) => {
      timers.push(runtime.after(PROBE_OTHERS_MS, resolve));
      own.catch(() => resolve());
    });
    const others = addresses.filter((address) => address !== first);
    try {
      const found = await Promise.any([own, ...others.map((one) => isLate.then(() => probe(one)))]);
      this.#current = found;
      this.#heardAt = realNowOf(runtime);
      return found;
    } catch (error) {
      throw (error as AggregateError).errors[0];
    } finally {
      for (const timer of timers) timer.cancel();
      ending.abort();
    }
  }

  /** Rejects with RingletError BAD_URL, DIAL_FAILED or DIAL_TIMEOUT. */
  async #fetch(address: string, password: string, body: string, signal: AbortSignal) {
    const { fetch, runtime } = this.#parts;
    const { withoutPassword: url } = readUrl(address);
    const login = credentialsOf(password);
    const headers = new Headers({ ...login.headers, [FORMAT_HEADER]: "resp3" });
    const init = { method: "POST", body, signal, redirect: "manual" } as const;
    try {
      const response = await this.#token.fetch(headers, (token) =>
        fetch(httpUrl(url, `/pipeline${login.query}`), {
          ...init,
          headers: withToken(headers, token),
        }),
      );
      const answer: Answer = { response, body: new Uint8Array(await response.arrayBuffer()) };
      if (address === this.#current && response.ok) this.#heardAt = realNowOf(runtime);
      return answer;
    } catch (cause) {
      if (signal.reason instanceof RingletError) throw signal.reason;
      const message = `the request to ${url.host} failed (${messageOf(cause)}). Check that the node is running`;
      throw new RingletError("DIAL_FAILED", message, { cause });
    }
  }

  #leave(address: string): void {
    const { addresses } = this.#parts;
    if (address !== this.#current) return;
    this.#current = addresses[(addresses.indexOf(address) + 1) % addresses.length]!;
    this.#heardAt = 0;
  }
}

const notResponding = (): RingletError =>
  new RingletError("DIAL_TIMEOUT", "the member is not responding");
