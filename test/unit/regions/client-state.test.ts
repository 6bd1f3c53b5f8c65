// The state of one client of regions: its sync token, the order of its calls, and its stubs.
import { describe, expect, it } from "vitest";
import { CallOrder } from "../../../src/regions/call-order.ts";
import { ClientToken } from "../../../src/regions/client-token.ts";
import { readToken } from "../../../src/regions/sync-token.ts";
import { SharedStubs } from "../../../src/runtime/workers/shared-stubs.ts";

const never = () => new Promise<never>(() => {});

describe("the sync token", () => {
  const request = (token: ClientToken) => {
    const [, receive] = token.begin();
    return (text: string) => receive(readToken(text));
  };

  it.for(["enam.5", "enam.ffffffffffffffff"])("stays %s after a slow read", (written) => {
    const token = new ClientToken();
    const read = request(token);
    request(token)(written);
    read("");
    expect(token.text).toBe(written);
  });

  it("loses a forged mark even if requests always overlap", () => {
    const token = new ClientToken();
    const earlier = request(token);
    token.text = "enam.999";
    const later = request(token);
    earlier("enam.7");
    expect(token.text).toBe("enam.999");
    later("enam.5");
    expect(token.text).toBe("enam.7");
  });
});

it("reads at the primary only while a write can be running", async () => {
  let now = 0;
  const order = new CallOrder({ monotonic: () => now });
  const atPrimary = () => order.read(async (isAtPrimary) => isAtPrimary);
  await order.write(false, async () => {});
  void order.write(true, never);
  expect(await atPrimary()).toBe(false);
  const before = atPrimary();
  void order.write(false, never);
  expect([await before, await atPrimary()]).toEqual([true, true]);
  now = 30_000;
  expect(await atPrimary()).toBe(false);
});

it("replaces a stub that has failed, and does not repeat a call that reached the object", async () => {
  let created = 0;
  const stubs = new SharedStubs(() => ({ fetch: never, id: ++created }));
  void stubs.use("enam", never);
  const remote = { message: "Cannot perform I/O on behalf of a different request", remote: true };
  await expect(stubs.use("enam", () => Promise.reject(remote))).rejects.toBe(remote);
  expect(await stubs.use("enam", async (stub) => stub)).toMatchObject({ id: 2 });
});
