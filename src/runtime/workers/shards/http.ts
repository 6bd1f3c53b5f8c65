/**
 * Serves the HTTP API of a sharded store. Every shard receives the client's own headers and checks
 * them itself, so the Worker knows no password.
 */
import { RingletError } from "../../../base/errors.ts";
import { FORMAT_HEADER, jsonArgument, withoutPadding } from "../../../client/http/protocol.ts";
import { plainReply, type Reply } from "../../../client/plain-reply.ts";
import { wholeReplies } from "../../../client/reply-reader.ts";
import type { ClientCodec } from "../../../codec/client-codec.ts";
import type { RespValue } from "../../../codec/resp-value.ts";
import { failure, pageAt, takesJson } from "../../../doors/http-api/commands.ts";
import { isSubscription } from "../../../doors/http-api/event-stream.ts";
import {
  errorJson,
  formatOf,
  JSON_TYPE,
  type ReplyFormat,
} from "../../../doors/http-api/formats.ts";
import { hasTooManyValues, MAX_JSON_VALUES } from "../../../doors/http-api/json-command.ts";
import { readTarget } from "../../../doors/http-api/path-command.ts";
import { type WebBody, wholeBody } from "../../../doors/http-api/written-reply.ts";
import { type BodyRules, withBody } from "../held-bodies.ts";
import { mergeEventStreams } from "./events.ts";
import type { Shards } from "./methods.ts";
import { argumentText, bytesOf, FIRST_SHARD, mergeReplies, type Plan, type Words } from "./plan.ts";

export interface HttpParts extends Shards {
  readonly codec: () => ClientCodec;
  readonly maxBodyBytes: number;
}

const NO_SOCKETS =
  "a WebSocket reaches only one shard. Send commands over HTTP, or pass the request to shard(key).fetch()";

/** The maximum number of commands that one request may send to all shards together. */
const MAX_PARTS = MAX_JSON_VALUES / 2;
const TOO_MANY_PARTS = `the request would send more than ${MAX_PARTS} commands to the shards. Split the request`;

export async function answerSharded(parts: HttpParts, request: Request): Promise<Response> {
  if (request.headers.has("upgrade")) return refusal(400, NO_SOCKETS);
  const rules: BodyRules = {
    maxBytes: parts.maxBodyBytes,
    ask: (...login) => parts.objects.fetch(FIRST_SHARD, () => new Request(...login)),
    refuse: refusal,
  };
  return withBody(request, rules, (body) => new ShardedRequest(parts, request, body).answer());
}

export function refusal(status: number, reason: string): Response {
  const headers = { "content-type": JSON_TYPE };
  return new Response(errorJson(`ERR nothing was run: ${reason}`), { status, headers });
}

/** The response of one shard to its commands. */
interface ShardAnswer {
  readonly response: Response;
  readonly replies: readonly RespValue[];
}

class ShardedRequest {
  readonly #parts: HttpParts;
  readonly #request: Request;
  readonly #body: Uint8Array<ArrayBuffer>;
  readonly #url: URL;
  readonly #target: ReturnType<typeof readTarget>;

  constructor(parts: HttpParts, request: Request, body: Uint8Array<ArrayBuffer>) {
    this.#parts = parts;
    this.#request = request;
    this.#body = body;
    this.#url = new URL(request.url);
    this.#target = readTarget(this.#url.pathname + this.#url.search);
  }

  async answer(): Promise<Response> {
    const { planner, codec } = this.#parts;
    const { path } = this.#target;
    const { methods, read } = pageAt(this.#target);
    if (takesJson(this.#target) && hasTooManyValues(this.#body)) {
      return refusal(
        413,
        `the body has more than ${MAX_JSON_VALUES} JSON values. Split the request`,
      );
    }
    let commands: readonly Words[];
    let format: ReplyFormat;
    try {
      if (!methods.includes(this.#request.method)) return this.#forward(FIRST_SHARD);
      commands = read(this.#target, this.#body);
      const writeReply: ClientCodec["writeReply"] = (...args) => codec().writeReply(...args);
      format = formatOf(this.#target, this.#request.headers, { writeReply }, Infinity);
    } catch {
      // A shard describes what is wrong with the request.
      return this.#forward(FIRST_SHARD);
    }
    if (isSubscription(path.slice(1).split("/"))) {
      return mergeEventStreams(planner.count, (shard) => this.#forward(shard));
    }
    const isPipeline = path === "/pipeline";
    if (path === "/multi-exec" || (isPipeline && commands.some(beginsTransaction))) {
      try {
        return this.#forward(planner.shardOfTransaction(commands));
      } catch (error) {
        return this.#run([refused(error)], format, false);
      }
    }
    const plans: Plan[] = [];
    let partCount = 0;
    for (const command of commands) {
      try {
        plans.push(planner.plan(command));
      } catch (error) {
        plans.push(refused(error));
      }
      partCount += plans.at(-1)!.parts.length;
      if (partCount > MAX_PARTS) return refusal(413, TOO_MANY_PARTS);
    }
    const { shard } = plans[0]!.parts[0]!;
    const isWhole = plans.every(({ parts, merge }) => !merge && parts[0]!.shard === shard);
    return isWhole ? this.#forward(shard) : this.#run(plans, format, isPipeline);
  }

  /** Passes the unchanged request to one shard. */
  #forward(shard: number): Promise<Response> {
    const { url, method, headers, signal } = this.#request;
    const body = this.#body.length === 0 ? null : this.#body;
    return this.#parts.objects.fetch(
      shard,
      () => new Request(url, { method, headers, signal, body }),
    );
  }

  /** Sends each shard its parts of the commands in one request, and combines the replies. */
  async #run(plans: readonly Plan[], format: ReplyFormat, isPipeline: boolean): Promise<Response> {
    const batches = new Map<number, Words[]>();
    const places = plans.map(({ parts }) =>
      parts.map(({ shard, command }) => {
        if (!batches.has(shard)) batches.set(shard, []);
        return { shard, index: batches.get(shard)!.push(command) - 1 };
      }),
    );
    const asked = [...batches].map(
      async ([shard, batch]) => [shard, await this.#ask(shard, batch, isPipeline)] as const,
    );
    const answers = new Map(await Promise.all(asked));
    const responses = [...answers.values()].map(({ response }) => response);
    const accepted = responses.find(({ ok }) => ok);
    if (accepted === undefined) return responses[0]!;
    const replies = plans.map((plan, i) => {
      const own = places[i]!.map(({ shard, index }) => answers.get(shard)!.replies[index]!);
      return plan.merge === undefined
        ? own[0]!
        : respValue(mergeReplies(plan, own.map(plainReply)));
    });
    const only = replies[0]!;
    const { status, type, body } =
      !isPipeline && only.type === "error"
        ? failure(only.text)
        : {
            status: 200,
            type: format.type,
            body: isPipeline ? format.all(replies) : format.one(only),
          };
    // The shard's headers say which web pages may read the response.
    const headers = new Headers(accepted.headers);
    headers.delete("content-length");
    headers.set("content-type", type!);
    return new Response(wholeBody(body as WebBody), { status, headers });
  }

  /** Runs commands on one shard. If the shard fails as a whole, each command gets that error. */
  async #ask(shard: number, batch: readonly Words[], isPipeline: boolean): Promise<ShardAnswer> {
    let response: Response;
    try {
      response = await this.#parts.objects.fetch(shard, () => this.#requestFor(batch, isPipeline));
      if (response.ok) {
        const bytes = new Uint8Array(await response.arrayBuffer());
        const values = wholeReplies(this.#parts.codec(), withoutPadding(bytes));
        if (values.length === batch.length) return { response, replies: values };
        throw new Error("its response is incomplete, and the commands may have been run");
      }
    } catch (error) {
      const text = `ERR shard ${shard} has failed: ${(error as Error).message}`;
      response = Response.json({ error: text }, { status: 503 });
    }
    const body = await response.text();
    const { error: text } = JSON.parse(body) as { error: string };
    const replies = batch.map(() => ({ type: "error", text }) as const);
    return { response: new Response(body, response), replies };
  }

  /**
   * Builds a request of the same kind as the client's, so that the shard applies the same rules. It
   * asks for RESP, which preserves binary values and large integers.
   */
  #requestFor(batch: readonly Words[], isPipeline: boolean): Request {
    const { method, signal } = this.#request;
    const headers = new Headers(this.#request.headers);
    for (const name of ["content-length", "transfer-encoding", "upstash-encoding"]) {
      headers.delete(name);
    }
    if (headers.get(FORMAT_HEADER)?.toLowerCase() !== "resp3") headers.set(FORMAT_HEADER, "resp2");
    const { origin } = this.#url;
    const { path, token } = this.#target;
    const query = token === undefined ? "" : `?_token=${percentEncoded(token)}`;
    if (["/", "/pipeline", "/multi-exec"].includes(path)) {
      const commands = batch.map((command) => command.map(jsonArgument));
      const body = JSON.stringify(isPipeline ? commands : commands[0]);
      const url = `${origin}${isPipeline ? "/pipeline" : "/"}${query}`;
      return new Request(url, { method, headers, signal, body });
    }
    const [command] = batch as [Words];
    const body = command.at(-1) === this.#body ? this.#body : null;
    const segments = (body === null ? command : command.slice(0, -1)).map(percentEncoded);
    return new Request(`${origin}/${segments.join("/")}${query}`, {
      method: method === "HEAD" ? "GET" : method,
      headers,
      signal,
      body,
    });
  }
}

const beginsTransaction = ([name]: Words): boolean => /^(?:multi|watch)$/i.test(argumentText(name));

/**
 * Plans the error reply for a command that cannot run. It asks a shard first, so that a client with
 * a wrong password gets the usual error, and a web page gets the headers that it needs.
 */
function refused(error: unknown): Plan {
  if (!(error instanceof RingletError)) throw error;
  const reply =
    error.code === "CROSSSLOT" ? error : new RingletError("ERR", `ERR ${error.message}`);
  return { parts: [{ shard: FIRST_SHARD, command: ["PING"] }], merge: () => reply };
}

const percentEncoded = (word: unknown): string =>
  Array.from(bytesOf(word), (byte) => `%${byte.toString(16).padStart(2, "0")}`).join("");

/** Converts a merged reply back to RESP. */
function respValue(reply: Reply): RespValue {
  if (reply === null) return { type: "null" };
  if (reply instanceof RingletError) return { type: "error", text: reply.message };
  if (reply instanceof Uint8Array) return { type: "bulk", bytes: reply };
  if (typeof reply === "string") {
    if (!/[\r\n]/.test(reply)) return { type: "simple", text: reply };
    return { type: "verbatim", format: "txt", bytes: bytesOf(reply) };
  }
  if (reply instanceof Map) {
    const entries = [...reply].map(
      ([name, item]) => [respValue(bytesOf(name)), respValue(item)] as const,
    );
    return { type: "map", entries };
  }
  if (Array.isArray(reply)) return { type: "array", items: reply.map(respValue) };
  return { type: "integer", value: reply as number | bigint };
}
