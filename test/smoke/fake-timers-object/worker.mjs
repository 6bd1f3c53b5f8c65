// A Durable Object under fake timers, for test/long/fake-timers-object.test.ts. A test that runs in
// workerd shares its globals with the objects.
import { nodeObject } from "ringlet/workers";

const TIMERS = ["Timeout", "Interval", "Immediate"].flatMap((kind) => [
  `set${kind}`,
  `clear${kind}`,
]);
let clock;

export class Store extends nodeObject(() => ({ password: "pass" })) {
  /** Runs in the object, because workerd refuses its I/O in a timer that another request fires. */
  advance(ms) {
    clock.tick(ms);
  }
}

/** Runs a JSON array of commands, and returns their replies. A number advances the time. */
export default {
  async fetch(request, env) {
    const toFake = [...TIMERS, "Date", "performance"];
    // Jest and Vitest use this package. Loading it starts a timer, which needs a request.
    const fakeTimers = require("../../packages/runtimes/node_modules/@sinonjs/fake-timers");
    clock ??= fakeTimers.install({ now: Date.now(), toFake });
    const object = env.STORE.getByName("main");
    const replies = [];
    for (const step of await request.json()) {
      if (typeof step === "number") await object.advance(step);
      else replies.push(await object.execute(step, { as: "text" }));
    }
    return Response.json(replies);
  },
};
