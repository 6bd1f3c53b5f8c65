// On Cloudflare, the clocks advance only at I/O. In a local workerd, they also advance while code runs.

const realNow = Date.now;
let now = realNow();

/** Must be called at the start of each event. */
export function advanceClock() {
  now = realNow();
}

/** Stops the clocks between timers and calls of advanceClock(). setImmediate() is no I/O. */
export function freezeClock() {
  Date.now = () => now;
  performance.now = () => now;
  for (const name of ["setTimeout", "setInterval"]) {
    const set = globalThis[name].bind(globalThis);
    globalThis[name] = (task, delayMs) =>
      set(() => {
        if (delayMs > 0) advanceClock();
        task();
      }, delayMs);
  }
}
