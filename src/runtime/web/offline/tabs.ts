/** Connects the tabs of an offline page with Web Locks, BroadcastChannel and localStorage. */
import type { PageChannel, PageLock, PageWitness } from "../../../offline/platform.ts";
import { unfaked } from "../real-time.ts";

export function webLock(name: string): PageLock {
  return {
    request({ steal, granted, lost }) {
      const ended = new AbortController();
      const { signal } = ended;
      let isHeld = false;
      const hold = async () => {
        if (signal.aborted) return;
        isHeld = true;
        const released = new Promise((resolve) => signal.addEventListener("abort", resolve));
        // Called outside the lock's callback, where an exception would release the lock.
        unfaked("queueMicrotask")(() => signal.aborted || granted());
        await released;
      };
      // Browsers refuse `signal` together with `steal`. The request rejects if the lock is stolen.
      navigator.locks.request(name, steal ? { steal } : { signal }, hold).catch(() => {
        if (signal.aborted) return;
        ended.abort();
        if (isHeld) lost();
      });
      return () => ended.abort();
    },
  };
}

export function broadcastChannel(name: string): PageChannel {
  let channel: BroadcastChannel | undefined = new BroadcastChannel(name);
  return {
    post: (message) => channel?.postMessage(message),
    onMessage: (listener) => channel?.addEventListener("message", ({ data }) => listener(data)),
    close() {
      channel?.close();
      channel = undefined;
    },
  };
}

/** Web Workers have no localStorage, and a browser may block it. The witness is then empty. */
export function localWitness(name: string): PageWitness {
  return {
    read() {
      try {
        return localStorage.getItem(name) ?? undefined;
      } catch {
        return undefined;
      }
    },
    write(text) {
      try {
        if (text === undefined) localStorage.removeItem(name);
        else localStorage.setItem(name, text);
      } catch {
        // The page works without a witness.
      }
    },
  };
}
