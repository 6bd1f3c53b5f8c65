// Exports and imports through the web listener of a server, and through programs in front of it.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { connect as clientOf, HOST, runSnapshot, runSnapshotWith } from "../migration/servers.ts";

async function start() {
  const node = await createNode({ listen: `${HOST}:0`, webListen: `${HOST}:0`, password: "pw" });
  onTestFinished(() => node.close());
  const { client } = clientOf(node.address.port, "pw");
  await client.set("a", "1");
  const file = join(testDirectory(), "backup.rdb");
  return { client, file, port: node.address.port, web: `${HOST}:${node.webAddress!.port}` };
}

async function listening(server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, HOST), "listening");
  return `${HOST}:${(server.address() as AddressInfo).port}`;
}

const snapshot = (...args: string[]) => runSnapshotWith({ RINGLET_PASSWORD: "pw" }, ...args);

it("the web listener of a server exports and imports, with or without /client", async () => {
  const { client, file, web } = await start();
  expect(await snapshot("export", file, `http://${web}`)).toContain("exported 1 key");
  await client.flushall();
  await snapshot("import", file, `ws://${web}/client`);
  expect(await client.get("a")).toBe("1");
  await expect(snapshot("export", file, "--node", web)).rejects.toThrow(`the URL http://${web}`);
  await expect(snapshot("export", file, `https://${web}`)).rejects.toThrow("http://");
});

it("an ACL user that may not read the functions gets no file over TCP either", async () => {
  const { client, file, port } = await start();
  await client.acl("SETUSER", "reader", "on", ">p", "~*", "+@all", "-function");
  const url = `redis://reader:p@${HOST}:${port}`;
  await expect(runSnapshot("export", file, url)).rejects.toThrow("would lack the functions");
  expect(existsSync(file)).toBe(false);
  expect(await runSnapshot("export", file, url, "--skip-functions")).toContain("without functions");
});

it("a node ignores the empty line that follows a slow login", async () => {
  const { file, port } = await start();
  const proxy = createServer((outer) => {
    let held = "";
    outer.on("data", function hold(bytes) {
      held += bytes.toString("latin1");
      if (!held.endsWith("\r\n\r\n")) return;
      const inner = connect(port, HOST).on("error", () => {});
      inner.write(held, "latin1");
      outer.off("data", hold).pipe(inner).pipe(outer);
    });
  });
  expect(await snapshot("export", file, "--node", await listening(proxy))).toContain("1 key");
});

it.each([
  [301, "Redirects are not followed"],
  [404, "Give the URL of a Worker"],
  [500, "check the log of the Worker"],
])("status %i gets advice, and a repeated query is hidden", async (status, advice) => {
  const server = createHttpServer(({ url }, answer) => answer.writeHead(status).end(`\x1b${url}`));
  const url = `http://${await listening(server)}/a?key=sesame`;
  const message = await snapshot("export", join(testDirectory(), "a.rdb"), url).catch(String);
  expect(message).toContain(advice);
  expect(message).not.toContain("sesame");
  expect(message).not.toContain("\x1b");
});

it("a URL is refused for a native snapshot", () => {
  expect(() => runSnapshot("import", "a", "https://db1", "--to", "db1:1")).toThrow("only RDB");
});
