// The connection of a comparison to one Ringlet node, or to one Redis or Valkey server.

import type { Progress } from "../../backup/progress.ts";
import type { Client } from "../../backup/rdb/node-connection.ts";
import { Outages } from "../../backup/rdb/outage.ts";
import { RingletError } from "../../base/errors.ts";
import { infoFieldsOf } from "../../base/info-fields.ts";
import { isPermanent } from "../../client/stream-client.ts";
import { shown, bytesOf as utf8Of } from "../../client/text/bytes.ts";
import type { RequestArgument } from "../../codec/request-writer.ts";
import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import {
  clearInterval,
  type RealTimer,
  realNow,
  setInterval,
} from "../../runtime/node/real-time.ts";

export type Request = readonly RequestArgument[];

/** The comparison cannot continue. The message says why. */
export class CompareError extends Error {}

/** How long a server may be without a quorum, loading or busy, in ms. */
const OUTAGE_MS = 10_000;
/** A server that owes a reply, and sends none for this many seconds, counts as lost. */
const SILENCE_SECONDS = 60;
const MAX_SHOWN_CHARACTERS = 200;
const NO_SUCH_DATABASE =
  /^ERR (DB index is out of range|invalid DB index|SELECT is not allowed in cluster mode|Only 0th database)/;

export class Server {
  readonly at: string;
  /** The fields of INFO at the start. Empty if INFO is disabled or forbidden. */
  info: ReadonlyMap<string, string> = new Map();
  /** False for a node in proxy mode that passes INFO to its backend. */
  isRinglet = false;
  /** True for a Ringlet node that reports the flags of memcached items. */
  storesFlags = false;
  /** The error with which a Ringlet node has refused to read at a quorum. */
  levelRefusal: string | undefined;
  /** The store epochs of the cluster's members in this datacenter, or else the server's run ID. */
  identities: readonly string[] = [];
  /** The time that it took to read the server's clock, in ms. `now` can be behind by this much. */
  clockErrorMs = 0;
  readonly #client: Client;
  readonly #outages: Outages;
  readonly #watchdog: RealTimer;
  #clockOffsetMs = 0;
  #owedReplies = 0;
  #silentSeconds = 0;
  #closedBecause: string | undefined;

  constructor(client: Client, at: string, progress: Progress) {
    this.at = at;
    this.#client = client;
    this.#outages = new Outages(progress);
    this.#outages.maxMs = OUTAGE_MS;
    this.#watchdog = setInterval(() => {
      if (this.#owedReplies === 0 || ++this.#silentSeconds < SILENCE_SECONDS) return;
      this.close(`${at} has not replied for ${SILENCE_SECONDS} seconds`);
    }, 1000);
  }

  /** The server's time in ms since the epoch, or this machine's if it does not report its time. */
  get now(): number {
    return Math.round(realNow() + this.#clockOffsetMs);
  }

  /** Finds out what the server is, and sets up the connection. Rejects with CompareError. */
  async prepare(): Promise<void> {
    const [forward, level, flags] = await this.#send([
      ["RINGLET", "FORWARD"],
      ["RINGLET", "CONSISTENCY", "READ", "DC_QUORUM"],
      ["RINGLET", "GET-FLAGS"],
      // Redis before 7.2 refuses this, and then counts the reads as accesses.
      ["CLIENT", "NO-TOUCH", "ON"],
    ]);
    const askedAt = realNow();
    this.info = await this.readInfo();
    const { info } = this;
    this.isRinglet = info.size > 0 ? info.has("ringlet_version") : errorOf(forward) === undefined;
    if (this.isRinglet && info.get("ring_enabled") !== "0") this.levelRefusal = errorOf(level);
    this.storesFlags =
      this.isRinglet &&
      /^ERR wrong number/.test(errorOf(flags) ?? "") &&
      info.get("backend_enabled") !== "1";
    const time = Number(info.get("server_time_usec")) / 1000 || (await this.#askTime());
    if (time > 0) this.#clockOffsetMs = time - realNow();
    this.clockErrorMs = realNow() - askedAt;
    const own = info.get("run_id");
    this.identities = [...(own === undefined ? [] : [own]), ...(await this.#memberEpochs())];
  }

  /** Resolves to NaN if the server refuses TIME. */
  async #askTime(): Promise<number> {
    const [seconds, microseconds] = itemsOf(await this.ask("TIME")).map(stringOf);
    return Number(seconds) * 1000 + Number(microseconds) / 1000;
  }

  async #memberEpochs(): Promise<string[]> {
    if (this.info.get("ring_enabled") !== "1") return [];
    const reply = await this.ask("RINGLET", "DESCRIBE");
    if (reply.type !== "bulk") return [];
    const { members } = JSON.parse(stringOf(reply)) as {
      members: { datacenter: string; address: string; epoch: string | null }[];
    };
    // A cluster that was started from copies of the directories has other addresses.
    return members
      .filter(({ datacenter, epoch }) => epoch && datacenter === this.info.get("datacenter"))
      .map(({ address, epoch }) => `${address} ${epoch}`);
  }

  async readInfo(...section: string[]): Promise<Map<string, string>> {
    const reply = await this.ask("INFO", ...section);
    return infoFieldsOf(reply.type === "error" ? "" : stringOf(reply));
  }

  /** Selects a database. Returns false if it does not exist, or the error for another refusal. */
  async select(database: number): Promise<boolean | string> {
    const error = errorOf(await this.ask("SELECT", database));
    // Database 0 is selected first, and a new connection is in it.
    if (error === undefined || database === 0) return true;
    return NO_SUCH_DATABASE.test(error) ? false : this.refusal("SELECT", error);
  }

  /** Yields the keys of the selected database, some of them twice. Rejects with CompareError. */
  async *scan(count: number, pattern?: string): AsyncGenerator<readonly RespValue[]> {
    const match = pattern === undefined ? [] : ["MATCH", pattern];
    const ask = (cursor: string) => this.require("SCAN", cursor, "COUNT", count, ...match);
    for (let page: Promise<RespValue> | undefined = ask("0"); page !== undefined;) {
      const [next, keys] = itemsOf(await page);
      if (keys?.type !== "array")
        throw new CompareError(`${this.at} sent an invalid reply to SCAN`);
      page = stringOf(next) === "0" ? undefined : ask(stringOf(next));
      page?.catch(() => {});
      yield keys.items;
    }
  }

  /** Like pipeline(), for one request. */
  async ask(...request: Request): Promise<RespValue> {
    return (await this.pipeline([request]))[0]!;
  }

  /** Like ask(), but rejects for an error reply. */
  async require(...request: Request): Promise<RespValue> {
    const reply = await this.ask(...request);
    const error = errorOf(reply);
    if (error === undefined) return reply;
    throw new CompareError(this.refusal(String(request[0]), error));
  }

  /**
   * Resolves to the replies, which may be errors. Repeats the requests that fail while the server is
   * unavailable. Rejects with CompareError if that lasts, or if the connection is lost.
   */
  async pipeline(requests: readonly Request[]): Promise<RespValue[]> {
    const replies = await this.#send(requests);
    for (let hasWaited = false; ; hasWaited = true) {
      const failed: number[] = [];
      for (let at = 0; at < replies.length; at++) if (isTemporary(replies[at]!)) failed.push(at);
      if (failed.length === 0) {
        if (hasWaited) this.#outages.end();
        return replies;
      }
      const refusal = this.refusal(String(requests[failed[0]!]![0]), stringOf(replies[failed[0]!]));
      if (!(await this.#outages.pause(refusal))) throw new CompareError(refusal);
      const repeated = await this.#send(failed.map((at) => requests[at]!));
      for (const [index, at] of failed.entries()) replies[at] = repeated[index]!;
    }
  }

  /** Describes an error reply, which may quote a key, in one line. */
  refusal(command: string, error: string): string {
    const text = error.replace(/, with args beginning with.*|\.$/s, "");
    return `${this.at} refused ${command}: ${shown(utf8Of(text.slice(0, MAX_SHOWN_CHARACTERS)))}`;
  }

  /** Closes the connection. Pending and later requests fail with `reason`. */
  close(reason: string): void {
    this.#closedBecause ??= reason;
    clearInterval(this.#watchdog);
    this.#client.hangUp();
  }

  #send(requests: readonly Request[]): Promise<RespValue[]> {
    return new Promise((resolve, reject) => {
      const replies: RespValue[] = [];
      const answered = (reply: RespValue) => {
        this.#owedReplies--;
        this.#silentSeconds = 0;
        if (replies.push(reply) === requests.length) resolve(replies);
      };
      let hasFailed = false;
      const failed = ({ code, message }: RingletError) => {
        if (hasFailed) return;
        hasFailed = true;
        const lost = code === "CLOSED" ? "it closed the connection" : message;
        reject(new CompareError(this.#closedBecause ?? `${this.at} does not answer: ${lost}`));
      };
      this.#owedReplies += requests.length;
      for (const request of requests) this.#client.send(request, answered, failed);
      if (requests.length === 0) resolve(replies);
    });
  }
}

function isTemporary(reply: RespValue): boolean {
  if (reply.type !== "error") return false;
  const { text } = reply;
  const code = text.replace(/^UNKNOWN /, "").split(" ", 1)[0]!;
  return !isPermanent(new RingletError(code, text));
}
