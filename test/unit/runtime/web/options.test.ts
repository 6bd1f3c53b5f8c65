// Tests how clients and edge nodes read their options.
import { describe, expect, it } from "vitest";
import { readEdgeOptions } from "../../../../src/edge/edge-options.ts";
import { type CreateClientOptions, clientMaker } from "../../../../src/runtime/web/client.ts";
import { edgeNodeMaker } from "../../../../src/runtime/web/create-node.ts";

const noCodec = () => {
  throw new Error("the options were taken");
};
const createClient = clientMaker(noCodec);
const createNode = edgeNodeMaker(noCodec);

const url = "ws://127.0.0.1:1";

describe("createClient()", () => {
  it.each<[unknown, string]>([
    [{ url, pasword: "x" }, "pasword: unknown option: use password"],
    [{ url, requirepass: "x" }, "requirepass: unknown option: use password"],
    [{ ulr: url }, "ulr: unknown option: use url"],
    [
      { url, retries: 3 },
      "retries: unknown option: the options are url, password, database, as, WebSocket, object, replica",
    ],
    [{ url, replica: { prefixes: ["a:"] } }, expect.stringContaining("the result of replica()")],
    [{ url: 8104 }, "url: expected a string or an array of strings, not a number"],
    [
      { url, password: 1 },
      "password: expected a string or a function that returns one, not a number",
    ],
    [{ url, WebSocket: "ws" }, "WebSocket: expected a function, not a string"],
    [{}, "url: the node's --web-listen address is required, as in ws://host:port"],
    [url, "options: expected an object, as in { url, password }, not a string"],
    [undefined, "options: expected an object, as in { url, password }, not undefined"],
  ])("refuses %j", (options, message) => {
    expect(() => createClient(options as CreateClientOptions)).toThrow(
      expect.objectContaining({ code: "BAD_SETTING", message }),
    );
  });

  it("accepts valid options", () => {
    const options = { url, password: () => "x", WebSocket: undefined };
    expect(() => createClient(options)).toThrow("the options were taken");
  });
});

describe("createNode() of an edge node", () => {
  it.each<[unknown, string, string]>([
    [{ role: "edge", conect: url }, "BAD_SETTING", "conect: unknown option: use connect"],
    [{ rol: "edge", connect: url }, "BAD_SETTING", "rol: unknown option: use role"],
    [
      { role: "egde", connect: url },
      "BAD_SETTING",
      "role: expected one of edge; the closest match is edge",
    ],
    [
      { role: "edge", connect: url, requirepass: "x" },
      "BAD_SETTING",
      "requirepass: unknown option: use password",
    ],
    [
      { role: "edge", connect: url, maxmemory: 1 },
      "BAD_SETTING",
      "maxmemory: unknown option: the options are role, connect, password, database, as, WebSocket",
    ],
    [{ role: "edge", connect: [1] }, "BAD_SETTING", "connect[0]: expected a string, not a number"],
    [
      { role: "edge", connect: url, webListen: ":0" },
      "EDGE_CANNOT",
      'an edge node does not support "webListen"',
    ],
    [{ role: "edge" }, "EDGE_CANNOT", "only an edge node can be created here"],
    [undefined, "EDGE_CANNOT", "only an edge node can be created here"],
    [url, "BAD_SETTING", "options: expected an object"],
  ])("refuses %j", async (options, code, message) => {
    const error = await createNode(options as never).catch((error: unknown) => error);
    expect(error).toMatchObject({ code, message: expect.stringContaining(message) });
  });

  it("takes an address as text or as a URL", () => {
    for (const connect of [url, new URL(url), [url]]) {
      const { addresses, password } = readEdgeOptions({ role: "edge", connect }, {});
      expect([addresses.map((address) => new URL(address).href), password()]).toEqual([
        [new URL(url).href],
        "",
      ]);
    }
  });
});
