/**
 * Tests the REST API of the web listener: commands as paths, numbers with full precision, and JSON
 * errors for rejected requests.
 */
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { until } from "../helpers/until.ts";

const free = { host: "127.0.0.1", port: 0 };
let node: Node;
let url: string;

beforeAll(async () => {
  node = await createNode({
    listen: free,
    webListen: free,
    password: "secret",
    webMessageBytes: 65_536,
    webOrigins: "https://shop.example",
  });
  url = `http://127.0.0.1:${node.webAddress!.port}`;
});

afterAll(() => node.close());

const TOKEN = { authorization: "Bearer secret" };

async function ask(path: string, init: RequestInit = {}): Promise<[number, unknown]> {
  const response = await fetch(`${url}${path}`, { headers: TOKEN, ...init });
  return [response.status, await response.json()];
}

const post = (path: string, body: BodyInit) => ask(path, { method: "POST", body });
const bytes = async (key: string) => [...((await node.get(key)) ?? [])];

/**
 * Sends a request as it is written, which fetch() would tidy up, and reads the answer until the
 * node closes.
 */
function sendRaw(request: string): Promise<{ status: number; body: unknown }> {
  return new Promise((resolve, reject) => {
    const socket = connect(node.webAddress!.port, "127.0.0.1");
    let text = "";
    socket.setEncoding("utf8").on("data", (more) => {
      text += more;
    });
    socket.on("error", reject);
    socket.on("close", () => {
      const [head = "", body = ""] = text.split("\r\n\r\n");
      resolve({ status: Number(head.split(" ")[1]), body: JSON.parse(body) });
    });
    socket.write(request);
  });
}

describe("numbers keep their digits", () => {
  const big = "1234567890123456789";

  it("as values, keys, fields and increments, in one command and in several", async () => {
    expect(await post("/", `["SET","guild",${big}]`)).toEqual([200, { result: "OK" }]);
    expect(await post("/", '["GET","guild"]')).toEqual([200, { result: big }]);
    expect(await post("/", `["SET",${big},"key"]`)).toEqual([200, { result: "OK" }]);
    const pipeline = `[["HSET","user",${big},-${big}],["HGETALL","user"],["GET","${big}"]]`;
    expect(await post("/pipeline", pipeline)).toEqual([
      200,
      [{ result: 1 }, { result: [big, `-${big}`] }, { result: "key" }],
    ]);
    const transaction = '[["DEL","n"],["INCRBY","n",9007199254740993],["GET","n"]]';
    const [, results] = await post("/multi-exec", transaction);
    expect(results).toMatchObject([{}, {}, { result: "9007199254740993" }]);
  });

  it.each([
    ["1.0", "1"],
    ["1e3", "1000"],
    ["-0", "0"],
    ["1e400", "1e400"],
    ["0.1", "0.1"],
    ["true", "true"],
  ])("%s is stored as %s", async (written, text) => {
    // The long one beside it has all of them read with their digits.
    await post(
      "/pipeline",
      `[["SET","short",${written}],["SET","long",${written}],["ECHO",${big}]]`,
    );
    await post("/", `["SET","short",${written}]`);
    expect((await post("/", '["MGET","short","long"]'))[1]).toEqual({ result: [text, text] });
  });
});

describe("a command in the URL path", () => {
  it("runs with GET, POST and PUT, and appends the body and then the query as arguments", async () => {
    expect(await ask("/set/greeting/hello")).toEqual([200, { result: "OK" }]);
    expect(await ask("/get/greeting")).toEqual([200, { result: "hello" }]);
    for (const method of ["POST", "PUT"]) {
      const sent = { method, body: '{"text":"a & b"}' };
      expect(await ask("/set/page?EX=100&nx", { ...sent })).toEqual([200, { result: "OK" }]);
      expect(await ask("/getdel/page")).toEqual([200, { result: '{"text":"a & b"}' }]);
    }
    await ask("/set/page/1?EX=100");
    expect((await ask("/ttl/page"))[1]).toEqual({ result: expect.toSatisfy((s) => s > 0) });
  });

  it("accepts the token in the query", async () => {
    const bare = { headers: {} };
    expect(await ask("/ping?_token=secret", bare)).toEqual([200, { result: "PONG" }]);
    const asked = { ...bare, method: "POST", body: '[["GET","none"]]' };
    expect(await ask("/pipeline?_token=secret", asked)).toEqual([200, [{ result: null }]]);
    for (const query of ["", "?_token=guess", "?_token="]) {
      expect(await ask(`/get/a${query}`, bare)).toEqual([401, { error: expect.any(String) }]);
    }
  });

  it("accepts empty, binary and percent-encoded arguments", async () => {
    await ask("/set/empty/");
    expect(await bytes("empty")).toEqual([]);
    expect(await ask("/exists/empty")).toEqual([200, { result: 1 }]);
    await ask("/set/bin/%00%FF%c3%28");
    expect(await bytes("bin")).toEqual([0, 255, 0xc3, 0x28]);
    await post("/set/body", new Uint8Array([0, 255, 10]));
    expect(await bytes("body")).toEqual([0, 255, 10]);
    await ask(`/set/${encodeURIComponent("a/b c+ü?")}/100%`);
    expect(await ask("/get/a%2Fb%20c+%C3%BC%3F")).toEqual([200, { result: "100%" }]);
    const head = `host: ${url.slice(7)}\r\n${"authorization: Bearer secret"}\r\nconnection: close`;
    await sendRaw(`GET /set/../%2E%2e HTTP/1.1\r\n${head}\r\n\r\n`);
    expect(await bytes("..")).toEqual([46, 46]);
  });

  it("returns raw RESP if the client requests that format", async () => {
    await ask("/set/a/b");
    const headers = { ...TOKEN, "upstash-response-format": "resp2" };
    const answer = await fetch(`${url}/mget/a/none`, { headers });
    expect([answer.headers.get("content-type"), await answer.text()]).toEqual([
      "application/octet-stream",
      "*2\r\n$1\r\nb\r\n$-1\r\n",
    ]);
    const other = { headers: { ...TOKEN, "upstash-response-format": "xml" } };
    expect(await ask("/get/a", other)).toEqual([400, { error: expect.stringContaining("resp2") }]);
  });
});

describe("a command that HTTP cannot support fails immediately", () => {
  it.each([
    [["CLIENT", "REPLY", "OFF"]],
    [["client", "reply", "skip"]],
    [["SUNSUBSCRIBE", "news", "weather"]],
    [["MONITOR"]],
    [["MULTI"]],
    [["SELECT", 1]],
  ])("%j", async (command) => {
    const refused = { error: expect.stringContaining("was not run") };
    expect(await post("/", JSON.stringify(command))).toEqual([400, refused]);
    expect(await ask(`/${command.join("/")}`)).toEqual([400, refused]);
  });

  it("SUBSCRIBE, which has its own endpoint", async () => {
    const refused = { error: expect.stringContaining("was not run: it has more than one reply") };
    expect(await post("/", '["SUBSCRIBE","news","weather"]')).toEqual([400, refused]);
  });

  it("in a pipeline, whose other commands still run", async () => {
    const commands = '[["SET","a","1"],["CLIENT","REPLY","OFF"],["GET","a"]]';
    const refused = { error: expect.stringContaining("CLIENT REPLY") };
    expect(await post("/pipeline", commands)).toEqual([
      200,
      [{ result: "OK" }, refused, { result: "1" }],
    ]);
    expect(await post("/multi-exec", commands)).toEqual([400, refused]);
  });

  it("EXEC inside a transaction, of which no command runs", async () => {
    const error = expect.stringContaining("leave EXEC out");
    const commands = '[["SET","half","1"],["EXEC"],["SET","half","2"]]';
    expect(await post("/multi-exec", commands)).toEqual([400, { error }]);
    expect(await node.get("half")).toBeUndefined();
  });
});

describe("a refused request gets a JSON error and its status", () => {
  const long = "x".repeat(70_000);
  const error = expect.stringMatching(/^ERR nothing was run: /);

  it.each(["/", "/pipeline", "/multi-exec", "/set/key"])("at %s", async (path) => {
    expect(await post(path, long)).toEqual([413, { error }]);
    expect(await ask(path, { method: "DELETE" })).toEqual([405, { error }]);
    const packed = { method: "POST", headers: { ...TOKEN, "content-encoding": "gzip" }, body: "x" };
    expect(await ask(path, packed)).toEqual([415, { error }]);
    const wrong = {
      method: "POST",
      headers: { authorization: "Bearer guess" },
      body: '[["PING"]]',
    };
    expect((await ask(path, wrong))[0]).toBe(path === "/" ? 400 : 401);
  });

  it("with CORS headers if its origin is allowed", async () => {
    const origin = "https://shop.example";
    const headers = { ...TOKEN, origin };
    const answer = await fetch(url, { method: "POST", headers, body: long });
    expect([answer.status, answer.headers.get("access-control-allow-origin")]).toEqual([
      413,
      origin,
    ]);
  });

  it("if it is not a valid HTTP request", async () => {
    const rest = "host: a\r\nconnection: close\r\n\r\n";
    const requests = {
      400: "nothing of HTTP\r\n\r\n",
      405: `TRACE / HTTP/1.1\r\n${rest}`,
      431: `GET /get/${"k".repeat(9000)} HTTP/1.1\r\n${rest}`,
    };
    for (const [status, request] of Object.entries(requests)) {
      expect(await sendRaw(request)).toEqual({ status: Number(status), body: { error } });
    }
  });

  it("if the JSON is not UTF-8", async () => {
    const body = new Uint8Array([...Buffer.from('["SET","a","'), 0xff, ...Buffer.from('"]')]);
    expect(await post("/", body)).toEqual([400, { error: expect.stringContaining("UTF-8") }]);
  });
});

describe("a node without a password", () => {
  const startOpen = async () => {
    const open = await createNode({ listen: free, webListen: free });
    onTestFinished(() => open.close());
    return `http://127.0.0.1:${open.webAddress!.port}`;
  };

  it("refuses cross-site requests from browsers", async () => {
    const open = await startOpen();
    const status = async (headers: Record<string, string>) =>
      (await fetch(`${open}/set/a/b`, { headers })).status;
    expect(await status({ "sec-fetch-site": "cross-site" })).toBe(403);
    expect(await status({ referer: "https://evil.example/" })).toBe(403);
    expect(await status({ "sec-fetch-site": "none" })).toBe(200);
    expect(await status({})).toBe(200);
  });
});

describe("blocking commands", () => {
  it("reply when data arrives, and do not delay other callers", async () => {
    const request = post("/", '["BLPOP","jobs","50"]');
    const own = node.execute(["BRPOP", "other", 0]);
    await until(async () =>
      String(await node.execute(["INFO", "clients"])).includes("blocked_clients:2"),
    );
    await node.execute(["RPUSH", "jobs", "resize"]);
    expect(await request).toEqual([200, { result: ["jobs", "resize"] }]);
    await node.execute(["RPUSH", "other", "x"]);
    expect(String(await own)).toEqual("111,116,104,101,114,120");
  });

  it("are unblocked when the caller aborts", async () => {
    const stop = new AbortController();
    const { signal } = stop;
    const given = fetch(url, {
      method: "POST",
      headers: TOKEN,
      body: '["BLPOP","k","50"]',
      signal,
    });
    const own = node.execute(["BRPOP", "k", 0], { signal });
    const isWaiting = async (count: number) =>
      String(await node.execute(["INFO", "clients"])).includes(`blocked_clients:${count}`);
    await until(() => isWaiting(2));
    stop.abort();
    await expect(given).rejects.toThrow();
    await expect(own).rejects.toThrow("aborted");
    await until(() => isWaiting(0));
  });

  it.each([
    ["forever", '["BLPOP","k","0"]'],
    ["for an hour", '["BLMPOP","3600","1","k","LEFT"]'],
    ["for an hour", '["XREAD","BLOCK","3600000","STREAMS","s","$"]'],
  ])("are refused if they would block %s", async (_, command) => {
    const [status, { error }] = (await post("/", command)) as [number, { error: string }];
    expect([status, error]).toEqual([
      400,
      expect.stringContaining("a timeout of at most 60 seconds"),
    ]);
  });
});
