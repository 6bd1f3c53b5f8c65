// Tests which HTTP requests share a client, and the memory of the requests in progress.
import { describe, expect, it, vi } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import type { WebDoor } from "../../../../src/doors/http-api/door.ts";
import { IdleClients } from "../../../../src/doors/http-api/idle-clients.ts";
import { listenWeb } from "../../../../src/doors/http-api/listen.ts";
import { Tickets } from "../../../../src/server/tickets/tickets.ts";
import { unfriendlyText } from "../../../unfriendly-data.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { settle, TestNode } from "../../server/node-under-test.ts";
import { issuerOf } from "../../server/tickets/issuer.ts";

type Command = (string | number)[];
const MIB = 1024 * 1024;

async function start(settings: Partial<SettingValues> = {}, tickets?: Tickets) {
  const node = new TestNode(settings, tickets);
  let door!: WebDoor;
  const listen = async (opened: WebDoor) => {
    door = opened;
    return { host: "127.0.0.1", port: 8104, close: async () => {} };
  };
  await listenWeb(node.served, listen, codec, new IdleClients(node.served));
  const admin = node.connect();
  if (settings.password) admin.run("AUTH", settings.password);
  /** Sends a pipeline on a keep-alive connection. Resolves to the status and the body. */
  const send = async (
    commands: Command[],
    token?: string,
    headers = {},
    port = 1,
    path = "/pipeline",
  ) => {
    const request = new Request(`http://localhost${path}`, {
      method: "POST",
      headers: token === undefined ? headers : { authorization: `Bearer ${token}`, ...headers },
      body: JSON.stringify(commands),
    });
    const client = { isLocal: true, remoteAddress: `127.0.0.1:${port}`, connectionAgeMs: 1 };
    const response = await door.answer(request, client);
    return `${response.status} ${await response.text()}`;
  };
  return { node, admin, send, clients: node.served.dispatcher.clients };
}

const GET = [["GET", "key"]];
const MISSING = '200 [{"result":null}]';

describe("requests on one connection", () => {
  it("share a client and its login, which is closed when it has been idle", async () => {
    const { node, admin, send, clients } = await start({ password: "secret" });
    for (let i = 1; i <= 3; i++)
      expect(await send([["INCR", "n"]], "secret")).toBe(`200 [{"result":${i}}]`);
    expect(clients.accepted).toBe(2);
    expect(admin.raw("INFO", "commandstats")).toContain("cmdstat_auth:calls=2,");
    await node.runtime.advance(2000);
    expect(clients.size).toBe(1);
    expect(await send(GET, "secret")).toBe(MISSING);
  });

  it.each<Command[]>([
    [["SELECT", 1]],
    [["MULTI"]],
    [["WATCH", "key"]],
    [["HELLO", 3]],
    [["AUTH", "reader", "pass"]],
    [["CLIENT", "SETNAME", "name"]],
    [["CLIENT", "TRACKING", "ON"]],
    [["CLIENT", "NO-TOUCH", "ON"]],
    [["EVAL", "redis.call('SELECT', 1) redis.setresp(3)", 0]],
  ])("do not inherit the state of %j", async (command) => {
    const { admin, send } = await start();
    admin.send(["ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@all"]);
    await settle();
    expect(admin.take()).toBe("+OK\r\n");
    const state = () => admin.raw("CLIENT", "LIST").split("\n").slice(2, -2).join();
    await send(GET);
    await send([command, ["GET", "key"]]);
    expect(await send([["SET", "key", 1]])).toBe('200 [{"result":"OK"}]');
    expect(admin.raw("GET", "key")).toBe("$1\r\n1\r\n");
    expect(state()).toMatch(/ name= .* flags=N db=0 .* multi=-1 .* user=default .*resp=2/);
    expect(admin.raw("INFO", "clients")).toContain("watching_clients:0");
  });

  it("do not inherit the protocol of a response format", async () => {
    const { send, clients } = await start();
    const format = (name: string) => ({ "upstash-response-format": name });
    await send([["ZADD", "z", 1.5, "m"]]);
    for (let i = 0; i < 2; i++)
      expect(await send([["ZSCORE", "z", "m"]], undefined, format("resp3"))).toBe("200 ,1.5\r\n");
    expect(clients.accepted).toBe(3);
    expect(await send([["ZSCORE", "z", "m"]])).toBe('200 [{"result":"1.5"}]');
  });

  it.each([undefined, "wrong"])("do not inherit the login, with the token %s", async (token) => {
    const { admin, send } = await start({ password: "secret" });
    await send(GET, "secret");
    expect(await send([["SET", "key", 1]], token)).toMatch(/NOAUTH|WRONGPASS/);
    expect(admin.run("GET", "key")).toBe(null);
  });

  it.each<[string, Command]>([
    ["secret", ["CONFIG", "SET", "requirepass", "other"]],
    ["app:pass", ["ACL", "SETUSER", "app", "<pass", ">other"]],
    ["app:pass", ["ACL", "SETUSER", "app", "off"]],
    ["app:pass", ["ACL", "DELUSER", "app"]],
  ])("with %s fail at once after %j", async (token, change) => {
    const { admin, send } = await start({ password: "secret" });
    admin.send(["ACL", "SETUSER", "app", "on", ">pass", "~*", "+@all"]);
    await settle();
    expect(await send(GET, token)).toBe(MISSING);
    admin.send(change);
    await settle();
    expect(await send(GET, token)).toMatch(/^401 /);
  });

  it.each(["expired", "lost its key"])("fail at once if their ticket has %s", async (why) => {
    const [issuer, other] = [await issuerOf("ES256"), await issuerOf("EdDSA")];
    const tickets = new Tickets({ audiences: [] });
    await tickets.useKeys(JSON.stringify(issuer.jwk));
    const { node, send } = await start({}, tickets);
    const ticket = await issuer.sign({
      exp: node.runtime.now() / 1000 + 60,
      ringlet: { read: ["*"] },
    });
    const verify = vi.spyOn(crypto.subtle, "verify");
    for (const port of [1, 1, 2]) expect(await send(GET, ticket, {}, port)).toBe(MISSING);
    expect(verify).toHaveBeenCalledTimes(1);
    verify.mockRestore();
    if (why === "expired") node.runtime.jumpMs = 60_000;
    else await tickets.useKeys(JSON.stringify(other.jwk));
    expect(await send(GET, ticket)).toMatch(/^401 /);
  });

  it.each([{ maxClients: 4 }, { clientsPerAddress: 2 }])(
    "leave no idle clients that would cause refusals with %j",
    async (settings) => {
      const { send } = await start(settings);
      for (let port = 1; port < 10; port++)
        expect(await send(GET, undefined, {}, port)).toBe(MISSING);
    },
  );
});

describe("a request that blocks", () => {
  const BLPOP = ["BLPOP", "jobs", 50];

  /** Sends the same request four times. Returns the responses of those that do not block. */
  async function overfill(commands: Command[]) {
    const { admin, send, clients } = await start({ inFlightBudgetBytes: 2 * MIB });
    admin.run("SETRANGE", "page", 200_000, "x");
    const responses: string[] = [];
    for (let sent = 1; sent <= 4; sent++) {
      void send(commands, undefined, {}, sent).then((response) => responses.push(response));
      await expect.poll(() => responses.length + clients.blocked, { interval: 1 }).toBe(sent);
    }
    expect(await send(GET)).toBe(MISSING);
    return responses;
  }

  it.each<[string, Command[]]>([
    ["body", [BLPOP, ["SET", "key", unfriendlyText(1, 400_000)]]],
    ["parsed commands", [BLPOP, ...Array(1500).fill(["PING"])]],
  ])("counts its %s, so that further large requests are refused", async (_, commands) => {
    const responses = await overfill(commands);
    expect(responses.length).toBeOneOf([1, 2, 3]);
    for (const response of responses) expect(response).toMatch(/^503 .*nothing was run/);
  });

  it("counts its earlier replies, and does not block if they exceed the budget", async () => {
    const responses = await overfill([...Array(4).fill(["GET", "page"]), BLPOP, ["PING"]]);
    expect(responses).toHaveLength(2);
    expect(responses[0]!.slice(-250)).toMatch(/"OOM the blocking .*,\{"result":"PONG"\}\]$/);
  });

  it("runs nothing if a command after the blocking command is too long", async () => {
    const { admin, send } = await start({ maxBulkBytes: MIB });
    const long = ["SET", "long", "x".repeat(MIB + 1)];
    expect(await send([["RPUSH", "jobs", 1], BLPOP, long])).toMatch(/^413 /);
    expect(admin.raw("INFO", "commandstats")).not.toContain("rpush");
  });
});

describe("a pipeline", () => {
  it("runs no command after a refused SELECT", async () => {
    const { admin, send } = await start();
    const replies = await send([
      ["INCR", "before"],
      ["SELECT", 999],
      ["INCR", "n"],
      ["SELECT", 1],
      ["INCR", "n"],
    ]);
    const refusal = "ERR DB index is out of range";
    const notRun = { error: `ERR the command was not run, because SELECT failed: ${refusal}` };
    expect(JSON.parse(replies.slice(4))).toEqual([
      { result: 1 },
      { error: refusal },
      notRun,
      notRun,
      notRun,
    ]);
    expect(admin.raw("KEYS", "*")).toBe("*1\r\n$6\r\nbefore\r\n");
  });

  it("continues after a SELECT that succeeds, or that is queued in a transaction", async () => {
    const { send } = await start();
    const replies = await send([
      ["SELECT", 1],
      ["INCR", "n"],
      ["MULTI"],
      ["SELECT", 2],
      ["INCR", "n"],
      ["EXEC"],
    ]);
    const results = JSON.parse(replies.slice(4)).map(({ result }) => result);
    expect(results).toEqual(["OK", 1, "OK", "QUEUED", "QUEUED", ["OK", 1]]);
  });
});

describe("a transaction", () => {
  const INCR = ["INCR", "n"];
  const startTransactions = async () => {
    const { admin, send } = await start();
    const run = (...commands: Command[]) => send(commands, undefined, {}, 1, "/multi-exec");
    return { admin, run };
  };

  it("is refused as a whole if it selects a database that does not exist", async () => {
    const { admin, run } = await startTransactions();
    const refusal = '400 {"error":"ERR DB index is out of range"}';
    expect(await run(["SELECT", 999], INCR)).toBe(refusal);
    expect(await run(INCR, ["SELECT", 1], INCR, ["SELECT", 999], INCR)).toBe(refusal);
    expect(admin.raw("INFO", "keyspace")).not.toContain("keys=");
  });

  it("begins in database 0, and follows its SELECT commands", async () => {
    const { admin, run } = await startTransactions();
    await run(INCR, ["SELECT", 1], INCR, INCR);
    expect(await run(["SELECT", 1], INCR)).toBe('200 [{"result":"OK"},{"result":3}]');
    expect(admin.raw("GET", "n")).toBe("$1\r\n1\r\n");
  });
});
