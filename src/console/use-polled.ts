// Fetches JSON from the node at an interval.

import { useEffect, useState } from "preact/hooks";

export interface Polled<T> {
  /** The last response. It is retained while requests fail. */
  readonly value?: T | undefined;
  /** When the last response arrived, in ms since the Unix epoch. */
  readonly receivedAt?: number | undefined;
  /** The reason why the last request failed. Undefined if it succeeded. */
  readonly failure?: string | undefined;
}

/** A node that is paused accepts connections but never responds. */
const TIMEOUT_MS = 5000;

export function usePolled<T>(path: string, intervalMs: number): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({});
  useEffect(() => {
    let timer: number | undefined;
    let isStopped = false;
    const poll = async () => {
      const update = await fetchJson<T>(path);
      if (isStopped) return;
      setPolled((last) => ({ ...last, ...update }));
      timer = window.setTimeout(poll, intervalMs);
    };
    void poll();
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }, [path, intervalMs]);
  return polled;
}

async function fetchJson<T>(path: string): Promise<Polled<T>> {
  try {
    const response = await fetch(path, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (!response.ok) return { failure: `responds with status ${response.status}` };
    return { value: await response.json(), receivedAt: Date.now(), failure: undefined };
  } catch {
    return { failure: "is not responding" };
  }
}
