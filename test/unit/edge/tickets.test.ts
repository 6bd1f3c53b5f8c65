// Tests that a client renews its ticket on all connections, in virtual time.
import { expect, it } from "vitest";
import { unsignedTicket } from "../../sim/unsigned-tickets.ts";
import { startNetwork, watch } from "./network.ts";

it.each(["a new ticket", "a cached ticket", "an error at times"])(
  "no connection is lost and no message or change is missed if the function returns %s",
  async (kind) => {
    const { client, advance, direct, ticket, dials, runtime } = startNetwork({ hasTickets: true });
    let calls = 0;
    let cached = { text: "", until: 0 };
    const password = async () => {
      if (kind === "an error at times" && ++calls % 2 === 0) throw new Error("unavailable");
      if (kind !== "a cached ticket" || runtime.now() > cached.until) {
        cached = { text: ticket(8), until: runtime.now() + 6000 };
      }
      return cached.text;
    };
    const renewing = client({ password });
    const seen = { messages: 0, changes: 0 };
    renewing.subscribe("news").onMessage(() => seen.messages++);
    renewing.follow({ keys: ["n"] }).onChange(() => seen.changes++);
    void renewing.get("n");
    await advance(100);
    for (let i = 0; i < 150; i++) {
      direct.run("PUBLISH", "news", i);
      direct.run("INCR", "n");
      await advance(200);
    }
    expect([seen, dials.length]).toEqual([{ messages: 150, changes: 150 }, 3]);
  },
);

it("a ticket is renewed in time although the client's clock is an hour late", async () => {
  const { client, advance, dials, runtime } = startNetwork({ hasTickets: true });
  const password = () => {
    const [head, claims, signature] = unsignedTicket(
      "ada",
      { read: ["*"] },
      runtime.now() + 8000,
    ).split(".");
    const issued = { ...JSON.parse(atob(claims!)), iat: runtime.now() / 1000 };
    return [head, Buffer.from(JSON.stringify(issued)).toString("base64url"), signature].join(".");
  };
  const late = {
    now: () => runtime.now() - 3_600_000,
    monotonic: () => runtime.monotonic(),
    after: runtime.after.bind(runtime),
    every: runtime.every.bind(runtime),
    randomBytes: runtime.randomBytes,
  };
  client({ password, runtime: late }).subscribe("news");
  await advance(30_000);
  expect(dials).toEqual(["a"]);
});

it("a subscription fails if the new ticket forbids its channel", async () => {
  const { client, advance, ticket } = startNetwork({ hasTickets: true });
  const grants = [{ read: ["*"] }, { read: ["other"] }];
  const password = () => ticket(8, grants.shift());
  const next = watch(client({ password }).subscribe("news").next());
  await advance(3000);
  expect(next).toEqual({});
  await advance(2000);
  expect(next).toEqual({ code: "NOPERM" });
});
