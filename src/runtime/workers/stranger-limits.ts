/** Limits the time and memory that a client can take from an object before it has logged in. */
import type { Runtime } from "../../base/runtime.ts";
import type { HttpClient } from "../../doors/admin-http/stats.ts";
import { readBody } from "../../doors/http-api/body.ts";
import { failure, pageAt, reply, type WebPage } from "../../doors/http-api/commands.ts";
import type { WebDoor } from "../../doors/http-api/door.ts";
import { readTarget } from "../../doors/http-api/path-command.ts";
import type { ServedNode } from "../../doors/served-node.ts";

/** The time in which a connection must log in, and the interval between the checks, in ms. */
const LOGIN_MS = 10_000;
const CHECK_MS = 1000;
/** The credentials of a request are checked early if its body is larger or slower than this. */
const UNCHECKED_BODY_BYTES = 64 * 1024;
const UNCHECKED_BODY_MS = 1000;

type Timers = Pick<Runtime, "after">;

/** Closes the connections that do not log in. A hibernating object does not wake for that. */
export function enforceLoginDeadline({ node, dispatcher }: ServedNode): void {
  // After RESET, a connection has the same time to log in again.
  const loggedInAt = new WeakMap<object, number>();
  let checkedAt = 0;
  node.onTick(() => {
    const now = node.runtime.now();
    if (Math.abs(now - checkedAt) < CHECK_MS) return;
    checkedAt = now;
    for (const client of dispatcher.clients) {
      const { authenticated, isTrusted, facts } = client.session;
      if (authenticated || isTrusted || dispatcher.access.isPending) loggedInAt.set(client, now);
      else if (now - (loggedInAt.get(client) ?? facts.connectedAt) > LOGIN_MS) {
        client.explain("noLogin");
        client.kill(false);
      }
    }
  });
}

/**
 * Like WebDoor.answer(), but refuses a client without valid credentials before a large or slow body
 * has arrived. Other requests log in only once, together with their commands.
 */
export async function answerWithBodyLimits(
  door: WebDoor,
  request: Request,
  client: HttpClient,
  timers: Timers,
): Promise<Response> {
  if (request.body === null) return door.answer(request, client);
  if (Number(request.headers.get("content-length")) > UNCHECKED_BODY_BYTES) {
    const refusal = await refusalOf(door, request, client);
    if (refusal === undefined) return door.answer(request, client);
    await discardBody(request, timers);
    return refusal;
  }
  const { pathname, search } = new URL(request.url);
  const page = pageAt(readTarget(pathname + search));
  return new Promise((resolve, reject) => {
    let stage: "unchecked" | "checking" | "refused" | "arrived" = "unchecked";
    const check = () => {
      if (stage !== "unchecked") return;
      stage = "checking";
      refusalOf(door, request, client).then((refusal) => {
        if (refusal === undefined || stage === "arrived") return;
        stage = "refused";
        resolve(refusal);
      }, reject);
    };
    const stopIfRefused = () => {
      if (stage === "refused") throw new Error("the request has been refused");
    };
    const timer = timers.after(UNCHECKED_BODY_MS, check);
    const chargeBody = (bytes: number) => {
      stopIfRefused();
      if (bytes > UNCHECKED_BODY_BYTES) check();
      client.chargeBody?.(bytes);
    };
    const read: WebPage["read"] = (target, body) => {
      stopIfRefused();
      stage = "arrived";
      return page.read(target, body);
    };
    door
      .answer(request, { ...client, chargeBody }, { ...page, read })
      .finally(() => timer.cancel())
      .then(resolve, reject);
  });
}

/**
 * Resolves to a copy of the body, or to undefined if it is too large or too slow for a client that has
 * not logged in.
 */
export function peekBody(request: Request, timers: Timers): Promise<Uint8Array | undefined> {
  if (Number(request.headers.get("content-length")) > UNCHECKED_BODY_BYTES) {
    return Promise.resolve(undefined);
  }
  return new Promise((resolve, reject) => {
    const timer = timers.after(UNCHECKED_BODY_MS, () => resolve(undefined));
    readBody(request.clone(), UNCHECKED_BODY_BYTES)
      .finally(() => timer.cancel())
      .then(resolve, reject);
  });
}

/**
 * Reads and drops a body for a limited time. workerd can fail a request whose body is still unread
 * when the response ends.
 */
export async function discardBody(request: Request, timers: Timers): Promise<void> {
  if (request.body === null || request.bodyUsed) return;
  const reader = request.body.getReader();
  const timer = timers.after(UNCHECKED_BODY_MS, () => void reader.cancel().catch(() => {}));
  try {
    while (!(await reader.read()).done);
  } catch {
    // The client has disconnected, or the time is up.
  } finally {
    timer.cancel();
  }
}

/** Resolves to the response for a request whose credentials or origin are refused. */
async function refusalOf(door: WebDoor, request: Request, { isLocal, remoteAddress }: HttpClient) {
  const head = new Request(request.url, { method: "POST", headers: request.headers });
  const response = await door.answer(head, { isLocal, remoteAddress }, LOGIN_PAGE);
  return response.ok ? undefined : response;
}

const LOGIN_PAGE: WebPage = {
  methods: ["POST"],
  read: () => [],
  async run(connection) {
    const pong = await reply(connection, ["PING"]);
    const answer = pong.type === "error" ? failure(pong.text) : undefined;
    // A user may lack the permission for PING.
    return answer?.status === 401 ? answer : { status: 200, body: "" };
  },
};
