// Connects ioredis to a node in proxy mode, and reads the statistics of its backend.
import { Redis } from "ioredis";
import { onTestFinished } from "vitest";
import type { RunningNode } from "../helpers/harness.ts";

export function clientOf(node: Pick<RunningNode, "host" | "port">, options: object = {}): Redis {
  const client = new Redis({ host: node.host, port: node.port, ...options });
  client.on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

export async function infoOf(client: Redis, name: string): Promise<string> {
  const text = await client.call("INFO", "backend");
  return new RegExp(`^${name}:(.*)\r$`, "m").exec(String(text))?.[1] ?? "";
}
