// Tests who can reach data through the console's endpoints.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SignJWT } from "jose";
import { describe, expect, it, onTestFinished } from "vitest";
import { dataHandler } from "../../../src/doors/admin-http/console/data.ts";
import type { Overview } from "../../../src/doors/admin-http/console/overview.ts";
import { createNode } from "../../../src/runtime/node/exports.ts";
import { loadClientCodec } from "../../../src/runtime/node/wasm/client-codec.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { postCommands } from "./console-request.ts";

const FREE = { host: "127.0.0.1", port: 0 };
const SET = [["SET", "key", "changed"]];
const GET = [["GET", "key"]];
const VALUE = { status: 200, body: "$6\r\nhidden\r\n" };

/** Starts a node that has one key. */
async function start(options: object = {}, scheme = "http") {
  const node = await createNode(
    orInMemory({ listen: FREE, statsListen: FREE, consoleData: true, ...options }),
  );
  onTestFinished(() => node.close());
  await node.set("key", "hidden");
  const { port } = node.statsAddress!;
  const isUnchanged = async () =>
    expect(await node.execute(["GET", "key"], { as: "text" })).toBe("hidden");
  return { node, port, origin: `${scheme}://127.0.0.1:${port}`, isUnchanged };
}

const refusal = (status: number, text: string) => ({ status, body: expect.stringContaining(text) });

describe("without --console-data", () => {
  it("runs no command, and reports no key or value", async () => {
    const { origin, isUnchanged } = await start({ consoleData: undefined });
    expect((await postCommands(origin, SET)).status).toBe(413);
    const empty = await fetch(`${origin}/console/commands`, { method: "POST" });
    expect([empty.status, await empty.text()]).toEqual([
      403,
      expect.stringContaining("--console-data yes"),
    ]);
    const overview = await (await fetch(`${origin}/console/overview`)).text();
    expect(JSON.parse(overview)).toMatchObject({ hasData: false, summaries: { 0: { keys: 1 } } });
    expect(overview).not.toMatch(/"key"|hidden/);
    await isUnchanged();
  });

  it("says why the node is not ready", async () => {
    const { node, origin } = await start({ consoleData: undefined });
    await node.served.drain();
    const overview = (await (await fetch(`${origin}/console/overview`)).json()) as Overview;
    expect(overview.notReady).toBe("draining");
  });
});

describe("commands", () => {
  it("have binary arguments, and run in the selected database", async () => {
    const { origin } = await start();
    const commands = [
      ["SET", "\xff\0", "\x80\r\n"],
      ["KEYS", "*"],
      ["GET", "\xff\0"],
    ];
    expect(await postCommands(origin, commands, { database: 2 })).toEqual({
      status: 200,
      body: "+OK\r\n*1\r\n$2\r\n\xff\0\r\n$3\r\n\x80\r\n\r\n",
    });
  });

  it("do not run if the database cannot be selected, or an argument is not bytes", async () => {
    const { origin, isUnchanged } = await start();
    expect(await postCommands(origin, SET, { database: 99 })).toEqual(refusal(400, "out of range"));
    expect(await postCommands(origin, [...SET, ["GET", "€"]])).toEqual(refusal(400, "per byte"));
    await isUnchanged();
  });
});

describe("the checks of the client port apply:", () => {
  it("the password, which --stats-token does not replace", async () => {
    const password = "pass wörd+&%41";
    const { origin, isUnchanged } = await start({ password, statsToken: "token" });
    const headers = { authorization: "Bearer token" };
    expect((await postCommands(origin, SET, { headers })).body).toMatch(/^-NOAUTH /);
    expect(await postCommands(origin, SET, { database: 1 })).toEqual(refusal(401, "NOAUTH"));
    expect(await postCommands(origin, SET, { credentials: "token" })).toEqual(
      refusal(401, "WRONGPASS"),
    );
    await isUnchanged();
    expect(await postCommands(origin, GET, { credentials: password })).toEqual(VALUE);
  });

  it("the token of a node without a password", async () => {
    const { origin, isUnchanged } = await start({ statsToken: "the token" });
    expect(await postCommands(origin, SET)).toEqual(refusal(401, "--stats-token"));
    expect((await postCommands(origin, SET, { credentials: "guess" })).status).toBe(401);
    await isUnchanged();
    expect(await postCommands(origin, GET, { credentials: "the token" })).toEqual(VALUE);
  });

  it("the permissions of a ticket", async () => {
    const secret = "0123456789abcdef".repeat(4);
    const ticketKeysFile = join(testDirectory(), "secret");
    writeFileSync(ticketKeysFile, secret);
    const { origin } = await start({ ticketKeys: ticketKeysFile });
    const credentials = await new SignJWT({ ringlet: { read: ["key"] } })
      .setProtectedHeader({ alg: "HS256" })
      .setExpirationTime("1h")
      .sign(new TextEncoder().encode(secret));
    expect((await postCommands(origin, GET)).body).toMatch(/^-NOAUTH /);
    const { body } = await postCommands(origin, [...SET, ["GET", "other"], ...GET], {
      credentials,
    });
    expect(body).toMatch(/^(-NOPERM .*\r\n){2}\$6\r\nhidden\r\n$/);
  });

  it("a client on another machine needs a password, even without protected mode", async () => {
    const { node } = await start({ protectedMode: false });
    const handler = dataHandler(node.served, loadClientCodec());
    const ask = async (credentials: object) => {
      const request = new Request("http://localhost/console/commands", {
        method: "POST",
        headers: { host: "127.0.0.1:1", origin: "http://127.0.0.1:1", ...credentials },
        body: JSON.stringify([["SELECT", 0], ...GET]),
      });
      const response = await handler(request, { isLocal: false, remoteAddress: "192.0.2.1:5" });
      return { status: response.status, body: await response.text() };
    };
    expect(await ask({})).toEqual(refusal(403, "--requirepass"));
    node.served.node.settings.set("password", "secret");
    expect(await ask({ "ringlet-credentials": "secret" })).toEqual(VALUE);
  });

  it("TLS and client certificates", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const pair = authority.issue("node");
    const files = { tlsCertFile: pair.cert, tlsKeyFile: pair.key, tlsCaCertFile: authority.file };
    await expect(start(files)).rejects.toThrow("also set --stats-tls yes");
    const { origin, isUnchanged } = await start({ ...files, statsTls: true }, "https");
    const [ca, cert, key] = [authority.file, pair.cert, pair.key].map((file) => readFileSync(file));
    expect(await postCommands(origin, SET, { tls: { ca } })).toEqual(refusal(403, "TLS: "));
    await isUnchanged();
    expect(await postCommands(origin, GET, { tls: { ca, cert, key } })).toEqual(VALUE);
  });
});

describe("Host and Origin", () => {
  it("must be those of the console, even if --web-origins allows all pages", async () => {
    const { origin, port, isUnchanged } = await start({ webOrigins: "*, http://listed.test" });
    const rebound = `rebound.test:${port}`;
    for (const headers of [
      { origin: undefined },
      { origin: "null" },
      { origin: "http://listed.test" },
      { origin: "http://127.0.0.1:1" },
      { origin: `https://127.0.0.1:${port}` },
      { origin: `http://${rebound}`, host: rebound },
    ]) {
      expect(await postCommands(origin, SET, { headers })).toEqual(refusal(403, "nothing was run"));
    }
    expect((await fetch(`${origin}/console/commands`, { method: "OPTIONS" })).status).toBe(405);
    await isUnchanged();
  });

  it("may be localhost, or a name in --web-origins", async () => {
    const { origin } = await start({ webOrigins: "https://Proxy.test" });
    for (const headers of [
      { origin: "http://localhost:1", host: "localhost:1" },
      { origin: "https://proxy.test", host: "proxy.test" },
    ]) {
      expect(await postCommands(origin, GET, { headers })).toEqual(VALUE);
    }
  });
});
