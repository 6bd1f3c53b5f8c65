/** The layout that all requests and pages of range copies share. See copies.ts. */
import { DATABASES } from "../../store/kernel/kernel.ts";

/**
 * The sizes of a request and of a page's header. A request for moving ranges may be followed by a
 * set of leaves.
 */
export const PAGE_FORMAT = { request: 24, header: 8 } as const;

export const isLastPage = (page: Uint8Array): boolean => page[0]! >= DATABASES;

/** Returns a copy of `request` that asks for the page after `page`. */
export function requestAfter(request: Uint8Array, page: Uint8Array): Uint8Array {
  const next = new Uint8Array(request);
  next[0] = page[0]!;
  next.set(page.subarray(4, PAGE_FORMAT.header), 4);
  return next;
}
