/**
 * Tests idle HTTP connections. Load balancers keep them open, and must be the side that closes them
 * first.
 */
import { Agent, get } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { HEAD_TIMEOUT_MS } from "../../../src/runtime/node/net/http.ts";

const free = { host: "127.0.0.1", port: 0 };

function askOver(agent: Agent, port: number): Promise<{ keepAlive: string; localPort: number }> {
  return new Promise((resolve, reject) => {
    get({ agent, host: "127.0.0.1", port, path: "/healthz" }, (response) => {
      const keepAlive = String(response.headers["keep-alive"]);
      const localPort = response.socket.localPort!;
      response.resume().on("end", () => resolve({ keepAlive, localPort }));
    }).on("error", reject);
  });
}

it("idle HTTP connections outlast a load balancer's idle timeout and the header timeout", async () => {
  const node = await createNode({ listen: free, statsListen: free, webListen: free });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(async () => {
    agent.destroy();
    await node.close();
  });
  for (const { port } of [node.statsAddress!, node.webAddress!]) {
    expect((await askOver(agent, port)).keepAlive).toBe("timeout=75");
  }
  const { port } = node.statsAddress!;
  const { localPort } = await askOver(agent, port);
  // The server looks for late heads so often that it has done so by then.
  await new Promise((resolve) => setTimeout(resolve, HEAD_TIMEOUT_MS * 1.5));
  expect((await askOver(agent, port)).localPort).toBe(localPort);
});

it("the keep-alive timeout follows httpKeepAliveSeconds", async () => {
  const settings = { httpKeepAliveSeconds: 620, statsListen: free };
  const node = await createNode({ listen: free, ...settings });
  const agent = new Agent({ keepAlive: true });
  onTestFinished(async () => {
    agent.destroy();
    await node.close();
  });
  expect((await askOver(agent, node.statsAddress!.port)).keepAlive).toBe("timeout=620");
});

it("idle HTTP connections are closed to admit new clients", async () => {
  const node = await createNode({ listen: free, webListen: free, maxclients: 8 });
  const agent = new Agent({ keepAlive: true });
  onTestFinished(async () => {
    agent.destroy();
    await node.close();
  });
  const { port } = node.webAddress!;
  for (let i = 0; i < 20; i++) {
    const once = new Agent({ keepAlive: true });
    onTestFinished(() => once.destroy());
    await askOver(once, port);
  }
});
