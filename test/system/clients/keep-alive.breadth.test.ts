// Tests TCP keepalive on idle client connections, as Linux reports it in /proc/net/tcp.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createConnection, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { describe, expect, onTestFinished, test } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";

/** Clock ticks of a second in /proc. */
const TICKS = 100;
const ANY = { host: "127.0.0.1", port: 0 };

async function connected(port: number): Promise<Socket> {
  const socket = createConnection({ host: "127.0.0.1", port });
  onTestFinished(() => void socket.destroy());
  await once(socket, "connect");
  return socket;
}

/**
 * Seconds until the system asks whether a client is there, at the node's end of its connection;
 * undefined: it does not.
 */
function keepAliveLeft(nodePort: number, client: Socket): number | undefined {
  const hex = (port: number) => port.toString(16).toUpperCase().padStart(4, "0");
  const rows = readFileSync("/proc/net/tcp", "utf8").split("\n");
  const ends = `0100007F:${hex(nodePort)} 0100007F:${hex(client.localPort!)}`;
  const row = rows.find((line) => line.includes(ends))!;
  const [kind, left] = row.trim().split(/\s+/)[5]!.split(":");
  return kind === "02" ? Number.parseInt(left!, 16) / TICKS : undefined;
}

describe.runIf(process.platform === "linux")("TCP keep-alive probes", () => {
  test("start after 300 s on the RESP, memcached and web listeners", async () => {
    const node = await createNode({ listen: ANY, memcachedListen: ANY, webListen: ANY });
    onTestFinished(() => node.close());
    for (const address of [node.address, node.memcachedAddress!, node.webAddress!]) {
      const client = await connected(address.port);
      await expect.poll(() => keepAliveLeft(address.port, client)).toBeGreaterThan(200);
      expect(keepAliveLeft(address.port, client)).toBeLessThanOrEqual(300);
    }
  });

  test("are enabled for TLS clients", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const { cert, key } = authority.issue("node");
    const node = await createNode({
      listen: ANY,
      tlsCertFile: cert,
      tlsKeyFile: key,
      tlsAuthClients: "no",
    });
    onTestFinished(() => node.close());
    const client = connectTls({ ...node.address, rejectUnauthorized: false });
    onTestFinished(() => void client.destroy());
    await once(client, "secureConnect");
    await expect.poll(() => keepAliveLeft(node.address.port, client)).toBeGreaterThan(200);
  });

  test("follow CONFIG SET tcp-keepalive for new connections", async () => {
    const node = await createNode({ listen: ANY });
    onTestFinished(() => node.close());
    const { port } = node.address;
    const found = await node.execute(["CONFIG", "GET", "tcp-keepalive"]);
    const value = (found as ReadonlyMap<string, Uint8Array>).get("tcp-keepalive");
    expect(new TextDecoder().decode(value)).toBe("300");
    await node.execute(["CONFIG", "SET", "tcp-keepalive", "60"]);
    const client = await connected(port);
    await expect.poll(() => keepAliveLeft(port, client)).toBeGreaterThan(30);
    expect(keepAliveLeft(port, client)).toBeLessThanOrEqual(60);
    await node.execute(["CONFIG", "SET", "tcp-keepalive", "0"]);
    const other = await connected(port);
    await expect.poll(() => node.served.clientCount).toBe(3);
    expect(keepAliveLeft(port, other)).toBeUndefined();
  });
});
