/** Implements the `Requester` of @upstash/redis with the node's HTTP API. */
import { RingletError } from "../base/errors.ts";
import { offAbort, onAbort } from "../base/on-abort.ts";
import { readOptions } from "../base/options/options.ts";
import { truth } from "../base/options/readers.ts";
import { ClientToken, NO_TOKEN_HEADER, withToken } from "../regions/client-token.ts";
import { credentialsOf } from "../runtime/web/node-url.ts";
import { AutoPipeline } from "./auto-pipeline.ts";
import type { AdapterOptions, AdapterTarget } from "./options.ts";
import { NAMING, READERS, readTarget } from "./target.ts";

/** The options of upstashRequester(). */
export interface UpstashOptions extends AdapterOptions {
  /** If false, no sync token is sent, so reads in regions can miss own writes. Default: true. */
  readonly readYourWrites?: boolean | undefined;
}

/** A request, as @upstash/redis passes it. */
export interface UpstashRequest {
  readonly path?: readonly string[] | undefined;
  readonly body?: unknown;
  /** Receives the events of a subscription. */
  readonly onMessage?: ((data: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The argument for `new Redis()` of @upstash/redis. */
export interface UpstashRequester {
  /** The sync token, which @upstash/redis exposes as `readYourWritesSyncToken`. */
  upstashSyncToken?: string;
  /** The option of the same name. */
  readYourWrites?: boolean;
  request<Result = unknown>(request: UpstashRequest): Promise<{ result?: Result; error?: string }>;
}

/**
 * Returns a requester that connects @upstash/redis, and packages such as @upstash/ratelimit, to
 * `target`: an embedded node, a local database, a remote node or a Durable Object. Commands that are
 * issued together are sent as one pipeline.
 *
 * Throws RingletError BAD_SETTING for an invalid target or option, or BAD_URL.
 *
 * @example
 * const node = await createNode({ listen: false });
 * const redis = new Redis(upstashRequester(node));
 */
export function upstashRequester(
  target: AdapterTarget,
  options: UpstashOptions = {},
): UpstashRequester {
  const readers = { ...READERS, readYourWrites: truth };
  const { readYourWrites = true, ...common } = readOptions(readers, options, NAMING);
  const { route, password } = readTarget(target, common);
  const login = credentialsOf(password);
  const token = new ClientToken();
  const post = async (path: string, body: string, signal?: AbortSignal): Promise<Response> => {
    const request = { method: "POST", body, ...(signal && { signal }) };
    const headers = new Headers(login.headers);
    if (requester.readYourWrites === false) headers.set(NO_TOKEN_HEADER, "1");
    const found = await route();
    return token.fetch(headers, (current) =>
      found.fetch(path + login.query, { ...request, headers: withToken(headers, current) }),
    );
  };
  const pipeline = new AutoPipeline(async (path, json) => repliesOf(await post(path, json)));
  const send = async ({ path = [], body, onMessage, signal }: UpstashRequest): Promise<unknown> => {
    if (path.length === 0) return pipeline.send(body);
    const response = await post(pathOf(path), JSON.stringify(body), signal);
    if (onMessage !== undefined && response.ok) return follow(response, onMessage, signal);
    const replies = await repliesOf(response);
    if (Array.isArray(replies) || replies.error === undefined) return replies;
    // The client expects one reply per command, and has no way to receive an error for them all.
    throw new RingletError("REQUEST_FAILED", replies.error);
  };
  const requester: UpstashRequester = {
    request: send as UpstashRequester["request"],
    readYourWrites,
    get upstashSyncToken() {
      return token.text;
    },
    set upstashSyncToken(text) {
      token.text = text;
    },
  };
  return requester;
}

function pathOf(segments: readonly string[]): string {
  const dots = segments.find((segment) => segment === "." || segment === "..");
  if (dots === undefined) return `/${segments.map(encodeURIComponent).join("/")}`;
  throw new RingletError(
    "BAD_ARGUMENT",
    `a URL cannot name the channel "${dots}"; nothing was sent`,
  );
}

/** The reply to one command, or an error for the whole request. */
type Reply = { readonly result?: unknown; readonly error?: string };

async function repliesOf(response: Response): Promise<Reply | Reply[]> {
  const replies: unknown = await response.json().catch(() => undefined);
  if (Array.isArray(replies)) return replies;
  if (typeof replies === "object" && replies !== null) {
    if ("result" in replies || "error" in replies) return replies as Reply;
  }
  throw new RingletError(
    "REQUEST_FAILED",
    `the response (HTTP status ${response.status}) is incomplete, or does not come from a node's --web-listen address; the commands may have been run`,
  );
}

/**
 * Passes the events of a subscription to `onMessage`. Resolves when the subscriber aborts, and
 * rejects if the subscription ends in any other way, which the client reports as an "error" event.
 */
async function follow(
  response: Response,
  onMessage: (data: string) => void,
  signal: AbortSignal | undefined,
): Promise<Reply> {
  const reader = response.body!.getReader();
  const cancel = () => void reader.cancel().catch(() => {});
  onAbort(signal, cancel);
  const decoder = new TextDecoder();
  let partialLine = "";
  let cause: unknown;
  try {
    while (!signal?.aborted) {
      const { done, value } = await reader.read();
      if (done) break;
      const lines = decoder.decode(value, { stream: true }).split("\n");
      lines[0] = partialLine + lines[0];
      partialLine = lines.pop()!;
      for (const line of lines) {
        if (line.startsWith(DATA)) onMessage(line.slice(DATA.length));
      }
    }
  } catch (error) {
    cause = error;
  }
  offAbort(signal, cancel);
  cancel();
  if (signal?.aborted) return { result: 1 };
  throw new RingletError("CLOSED", "the subscription has ended: subscribe again", { cause });
}

const DATA = "data: ";
