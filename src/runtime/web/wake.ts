/**
 * Detects that a web page has resumed or that its network is back. Does nothing outside browsers.
 */

/** Calls `woken` on each such event. Returns a function that removes the listeners. */
export function onWake(woken: () => void): () => void {
  const page = globalThis.document as Document | undefined;
  if (page === undefined) return () => {};
  const ended = new AbortController();
  const { signal } = ended;
  const seen = () => {
    if (page.visibilityState === "visible") woken();
  };
  page.addEventListener("visibilitychange", seen, { signal });
  // "resume" fires after a page was frozen, and "pageshow" when it returns from the back/forward
  // cache.
  page.addEventListener("resume", woken, { signal });
  for (const name of ["pageshow", "online"]) {
    globalThis.addEventListener(name, woken, { signal });
  }
  return () => ended.abort();
}
