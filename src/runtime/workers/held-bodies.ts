/**
 * Limits the memory for the request bodies that a Worker reads in order to route them. Only an
 * object can authenticate a client, so the Worker asks one before it reads a large body.
 */
import type { Timer } from "../../base/runtime.ts";
import { readBody } from "../../doors/web/body.ts";
import { performance, realTimer } from "../web/real-time.ts";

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

/** Reads the body of a request and passes it to `answer`, or refuses the request. */
export async function withBody(
  request: Request,
  rules: BodyRules,
  answer: (body: Uint8Array<ArrayBuffer>) => Promise<Response>,
): Promise<Response> {
  const lease = new Lease();
  let refusal: Response | undefined;
  const admit = async (bytes: number): Promise<Response | undefined> => {
    if (!lease.isAuthenticated) {
      if (bytes <= ANONYMOUS_BODY_BYTES && lease.grow(bytes, ANONYMOUS_TOTAL_BYTES)) return;
      const refused = await refuseLogin(request, rules);
      if (refused !== undefined) return refused;
      lease.isAuthenticated = true;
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
  const isKnown = response.ok || text.startsWith('{"error":"NOPERM');
  return isKnown ? undefined : new Response(text, response);
}

const RENEW_MS = 1000;
const LEASE_MS = 5000;

/** The leases of all requests in this isolate. */
const leases = new Set<Lease>();

/**
 * The memory of one body. The platform can cancel a request without running any more of its code,
 * so a lease expires unless a timer of its request renews it.
 */
class Lease {
  isAuthenticated = false;
  #bytes = 0;
  #renewedAt = 0;
  #timer: Timer | undefined;

  /** Returns false if the leases of this kind would together exceed `totalBytes`. */
  grow(bytes: number, totalBytes: number): boolean {
    let sum = bytes;
    for (const other of leases) {
      if (performance.now() - other.#renewedAt > LEASE_MS) leases.delete(other);
      else if (other !== this && other.isAuthenticated === this.isAuthenticated) {
        sum += other.#bytes;
      }
    }
    if (sum > totalBytes) return false;
    this.#bytes = bytes;
    this.#renew();
    this.#timer ??= realTimer(RENEW_MS, () => this.#renew(), true);
    return true;
  }

  end(): void {
    this.#timer?.cancel();
    leases.delete(this);
  }

  #renew(): void {
    this.#renewedAt = performance.now();
    leases.add(this);
  }
}
