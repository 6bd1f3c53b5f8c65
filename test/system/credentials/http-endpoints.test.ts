// Tests which credentials the HTTP endpoints need to change a node or to read its map.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { SignJWT } from "jose";
import { expect, it, onTestFinished } from "vitest";
import type { CreateNodeOptions } from "../../../src/runtime/node/exports.ts";
import { built, FREE } from "../bucket/nodes.ts";
import { testDirectory } from "../helpers/certificates.ts";

const OPEN_PATHS = [
  "/",
  "/healthz",
  "/readyz",
  "/metrics",
  "/info",
  "/console/overview",
  "/state/get_state",
];

async function start(options: CreateNodeOptions) {
  const node = await built.createNode({ statsListen: FREE, ...options });
  onTestFinished(() => node.close());
  node.map.set("key", 7);
  const status = async (path: string, secret?: string, method = "GET") => {
    const authorization = `Bearer ${Buffer.from(secret ?? "").toString("latin1")}`;
    const headers = secret === undefined ? {} : { authorization };
    const response = await fetch(`http://127.0.0.1:${node.statsAddress!.port}${path}`, {
      method,
      headers,
    });
    await response.arrayBuffer();
    return response.status;
  };
  /** Resolves to true if the secret allows changes and reads, and to false if it allows neither. */
  const allows = async (secret?: string) => {
    const paths = ["/state/standby", "/map", "/map/key"];
    const statuses = await Promise.all(paths.map((path) => status(path, secret)));
    const { state } = node.served.dispatcher;
    const isChanged = state.name === "standby";
    state.set("normal");
    expect(statuses).toEqual(paths.map(() => (isChanged ? 200 : 403)));
    return isChanged;
  };
  return { node, status, allows };
}

it("needs the password or the token also on the same machine, except for monitoring", async () => {
  const { node, status, allows } = await start({ requirepass: "pass wörd", statsToken: "token" });
  for (const wrong of [undefined, "pass", "default:"]) expect(await allows(wrong)).toBe(false);
  for (const right of ["pass wörd", "default:pass wörd", "token"])
    expect(await allows(right)).toBe(true);
  expect([await status("/map/key", undefined, "DELETE"), node.map.get("key")]).toEqual([403, 7n]);
  for (const path of OPEN_PATHS) expect([path, await status(path)]).toEqual([path, 200]);
});

it("follows the password and the users of a running node", async () => {
  const { node, allows } = await start({});
  const run = (line: string) => node.execute(line.split(" "));
  expect(await allows()).toBe(true);
  await run("CONFIG SET requirepass first");
  expect([await allows(), await allows("first")]).toEqual([false, true]);
  await run("ACL SETUSER admin on >a ~* +@all -debug");
  await run("ACL SETUSER app on >b ~* +@all -@admin");
  await run("ACL SETUSER default nopass -@admin");
  for (const wrong of [undefined, "first", "app:b", "admin:b"])
    expect(await allows(wrong)).toBe(false);
  expect(await allows("admin:a")).toBe(true);
});

it("does not take any word for the token of a node without a password", async () => {
  const { allows } = await start({ statsToken: "token" });
  expect([await allows(), await allows("word"), await allows("token")]).toEqual([
    false,
    false,
    true,
  ]);
});

it("accepts only the ticket of an administrator", async () => {
  const [key, ticketKeys] = ["k".repeat(32), join(testDirectory(), "keys")];
  writeFileSync(ticketKeys, key);
  const { allows } = await start({ ticketKeys });
  const sign = (ringlet: object) =>
    new SignJWT({ ringlet })
      .setProtectedHeader({ alg: "HS256" })
      .setExpirationTime("1h")
      .sign(Buffer.from(key));
  expect(await allows()).toBe(false);
  expect(await allows(await sign({ read: ["*"], write: ["*"] }))).toBe(false);
  expect(await allows(await sign({ admin: true }))).toBe(true);
});
