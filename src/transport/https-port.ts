/** Chooses between wss:// and ws:// for a link to another member. */

const HTTPS_PORT = 443;

/**
 * Calls `dial` with TLS for port 443, and without TLS for other ports. A member may also listen on
 * port 443 without TLS, so that is tried next. This is safe, because links authenticate and encrypt
 * by themselves. If both attempts fail, the promise rejects with the error of the first.
 */
export function dialByPort<T>(port: number, dial: (isTls: boolean) => Promise<T>): Promise<T> {
  if (port !== HTTPS_PORT) return dial(false);
  return dial(true).catch((error: unknown) => dial(false).catch(() => Promise.reject(error)));
}
