// The memory for request bodies in a Worker. test/long/store-client tests it in workerd.
import { expect, it, vi } from "vitest";
import { withBody } from "../../../src/runtime/workers/held-bodies.ts";

it("frees the memory of a request that the platform has cancelled", async ({ onTestFinished }) => {
  const maxBytes = 32 * 1024 ** 2;
  const ok = async () => new Response();
  const rules = { maxBytes, ask: ok, refuse: (status: number) => new Response(null, { status }) };
  const init = { method: "POST", body: "", headers: { "content-length": `${maxBytes}` } };
  const send = (answer = ok) => withBody(new Request("http://store/", init), rules, answer);
  // A cancelled request runs no more timers, and never ends.
  onTestFinished(() => void vi.restoreAllMocks());
  const timers = vi.spyOn(globalThis, "setInterval");
  await new Promise((held) => void send(() => new Promise(held)));
  clearInterval(timers.mock.results[0]!.value);
  expect((await send()).status).toBe(503);
  const later = performance.now() + 6000;
  vi.spyOn(performance, "now").mockReturnValue(later);
  expect((await send()).status).toBe(200);
});
