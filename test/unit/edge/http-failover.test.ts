// Tests the failover of a Worker's client over HTTP, against scripted members in virtual time.
import { expect, it } from "vitest";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { statelessClient } from "../../../src/runtime/workers/stateless-client.ts";
import { unsignedTicket } from "../../sim/unsigned-tickets.ts";
import { TestRuntime } from "../server/node-under-test.ts";
import { watch } from "./network.ts";

/** Each member replies with its name, except to SELECT. */
function start(database = 0) {
  const runtime = new TestRuntime();
  const states = new Map<string, "silent" | "refusing" | "slow" | "unready">();
  /** The commands other than probes, each with its member. */
  const received: string[] = [];
  /** The databases that the members refuse, and the reply to the commands after such a SELECT. */
  const refusals = { databases: [99], laterReply: "+ran in database 0" };
  const logins = new Set<string | null>();
  const fetch = async (url: string, { body, signal, headers }: RequestInit) => {
    const { host } = new URL(url);
    const state = states.get(host);
    if (state === "refusing") throw new TypeError("fetch failed");
    if (state === "unready") return new Response("", { status: 503 });
    const commands = (JSON.parse(body as string) as unknown[][]).map((words) => words.join(" "));
    const isProbe = commands[0] === "PING";
    if (!isProbe) received.push(`${host}: ${commands.join(", ")}`);
    logins.add(new Headers(headers).get("authorization"));
    await new Promise<void>((resolve, reject) => {
      signal!.addEventListener("abort", () => reject(signal!.reason));
      if (state !== "silent") runtime.after(state === "slow" && !isProbe ? 20_000 : 1, resolve);
    });
    const isRefused = refusals.databases.some((index) => commands[0] === `SELECT ${index}`);
    const [toSelect, toOthers] = isRefused
      ? ["-NOPERM no", refusals.laterReply]
      : ["+OK", `+${host}`];
    const replyTo = (command: string) => (command.startsWith("SELECT") ? toSelect : toOthers);
    const replies = commands.map((command) => `${replyTo(command)}\r\n`).join("");
    return new Response(replies, { headers: { "content-type": "application/octet-stream" } });
  };
  const parts = {
    runtime,
    database,
    codec: loadCodec(),
    addresses: ["ws://a", "ws://b"],
    password: async () => unsignedTicket("ada", {}, runtime.now() + 60_000),
    dial: () => Promise.reject(new Error("no socket is expected")),
    onWake: () => () => {},
  };
  const advance = async (milliseconds: number) => {
    for (let ms = 0; ms < milliseconds; ms += 50) {
      // The body of a Response takes turns of the event loop.
      await new Promise(setImmediate);
      await runtime.advance(50);
    }
  };
  return { client: statelessClient(parts, fetch), states, received, refusals, logins, advance };
}

it.each(["silent", "refusing", "unready"] as const)(
  "a read and a write each pass a member that is %s within 5 s",
  async (state) => {
    for (const name of ["GET", "INCR"]) {
      const { client, states, received, advance } = start();
      states.set("a", state);
      const call = watch(client.execute([name, "n"]));
      await advance(4000);
      expect(call).toEqual({ value: "b" });
      if (name === "INCR") expect(received).toEqual(["b: INCR n"]);
    }
  },
);

it("a write whose member falls silent is not sent again", async () => {
  const { client, states, received, advance } = start();
  void client.get("n");
  await advance(500);
  states.set("a", "silent");
  const call = watch(client.execute(["INCR", "n"]));
  await advance(4000);
  expect([call, received]).toEqual([{ code: "OUTCOME_UNKNOWN" }, ["a: GET n", "a: INCR n"]]);
});

it("a slow command of a responsive member causes no failover", async () => {
  const { client, states, advance } = start();
  states.set("a", "slow");
  const call = watch(client.execute(["INCR", "n"]));
  await advance(21_000);
  expect(call).toEqual({ value: "a" });
});

it("calls fail if every address is silent", async () => {
  const { client, states, advance } = start();
  states.set("a", "silent").set("b", "silent");
  const read = watch(client.get("n"));
  await advance(21_000);
  const write = watch(client.set("n", 1));
  await advance(9000);
  expect([read, write]).toEqual(Array(2).fill({ code: "DIAL_TIMEOUT" }));
});

it("a command is sent only to a database that can be selected", async () => {
  const { client, received, advance } = start(3);
  const calls = [];
  for (const options of [{}, {}, { database: 99 }]) {
    calls.push(watch(client.execute(["INCR", "n"], options)));
    await advance(500);
  }
  expect(calls).toEqual([{ value: "a" }, { value: "a" }, { code: "NOPERM" }]);
  const write = "a: SELECT 3, INCR n";
  expect(received).toEqual(["a: SELECT 3", write, write, "a: SELECT 99"]);
});

it.each([
  ["-ERR the command was not run, because SELECT failed: NOPERM no", "NOPERM"],
  ["+ran in database 0", "OUTCOME_UNKNOWN"],
])("after a database is withdrawn, the reply %s gives %s", async (laterReply, code) => {
  const { client, refusals, advance } = start(3);
  void client.get("n");
  await advance(500);
  Object.assign(refusals, { databases: [3], laterReply });
  const call = watch(client.execute(["INCR", "n"]));
  await advance(500);
  expect(call).toEqual({ code });
});

it("a ticket is used for half of its lifetime", async () => {
  const { client, logins, advance } = start();
  for (let i = 0; i < 3; i++) {
    void client.get("n");
    await advance(16_000);
  }
  expect(logins.size).toBe(2);
});
