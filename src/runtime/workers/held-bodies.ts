/**
 * Limits the memory for the request bodies that a Worker reads in order to route them. Only an
 * object can authenticate a client, so the Worker asks one before it reads a large body.
 */
import { readBody } from "../../doors/http-api/body.ts";
import { webTimers } from "../web/web-timers.ts";
import { BodyLeases } from "./body-leases.ts";

export interface BodyRules {
  readonly maxBytes: number;
  /** Sends a command with the client's credentials to an object. */
  ask(url: URL, request: RequestInit): Promise<Response>;
  refuse(status: number, reason: string): Response;
}

/** A body up to this size is not counted, because its connection takes about as much memory. */
const UNCOUNTED_BYTES = 16 * 1024;
/** The limits for one body, and for all bodies, of clients that have not been authenticated. */
const ANONYMOUS_BODY_BYTES = 1024 ** 2;
const ANONYMOUS_TOTAL_BYTES = 4 * 1024 ** 2;
/** The limit for all other bodies, unless a single body may be larger. */
const TOTAL_BYTES = 32 * 1024 ** 2;

/** The bodies of all requests in this isolate, because the platform limits an isolate's memory. */
const ANONYMOUS = /* @__PURE__ */ new BodyLeases(webTimers);
const AUTHENTICATED = /* @__PURE__ */ new BodyLeases(webTimers);

/** Reads the body of a request and passes it to `answer`, or refuses the request. */
export async function withBody(
  request: Request,
  rules: BodyRules,
  answer: (body: Uint8Array<ArrayBuffer>) => Promise<Response>,
): Promise<Response> {
  let lease = ANONYMOUS.open();
  let isAuthenticated = false;
  let refusal: Response | undefined;
  const admit = async (bytes: number): Promise<Response | undefined> => {
    if (!isAuthenticated) {
      if (bytes <= ANONYMOUS_BODY_BYTES && lease.grow(bytes, ANONYMOUS_TOTAL_BYTES)) return;
      const refused = await refuseLogin(request, rules);
      if (refused !== undefined) return refused;
      isAuthenticated = true;
      lease.end();
      lease = AUTHENTICATED.open();
    }
    const total = Math.max(TOTAL_BYTES, rules.maxBytes);
    if (lease.grow(bytes, total)) return;
    const reason = `the bodies of concurrent requests may take ${total} bytes in this Worker. Try again, or send fewer large requests at a time`;
    return rules.refuse(503, reason);
  };
  const charge = async (bytes: number) => {
    if (bytes > UNCOUNTED_BYTES) refusal = await admit(bytes);
    if (refusal !== undefined) throw new Error("the body was refused");
  };
  try {
    const body = await readBody(request, rules.maxBytes, charge);
    if (body !== undefined) return await answer(body);
    return rules.refuse(413, `the body is longer than ${rules.maxBytes} bytes (webMessageBytes)`);
  } catch (error) {
    if (refusal === undefined) throw error;
    return refusal;
  } finally {
    lease.end();
  }
}

/** Resolves to an object's refusal of the client, or to undefined if the client may log in. */
async function refuseLogin(request: Request, rules: BodyRules): Promise<Response | undefined> {
  const url = new URL(request.url);
  url.pathname = "/";
  const headers = new Headers();
  for (const name of ["authorization", "origin", "cf-connecting-ip"]) {
    if (request.headers.has(name)) headers.set(name, request.headers.get(name)!);
  }
  const response = await rules.ask(url, { method: "POST", headers, body: '["PING"]' });
  const text = await response.text();
  // Status 400 is an error of PING itself, which may be disabled or not permitted.
  const isKnown = response.ok || response.status === 400;
  return isKnown ? undefined : new Response(text, response);
}
