// Raw requests to data ports and Sentinel ports.
import { Redis } from "ioredis";
import { onTestFinished } from "vitest";
import { RawClient } from "../differential/raw-client.ts";

const host = "127.0.0.1";

/** Sends commands on one connection, and returns the raw replies. */
export async function send(port: number, ...lines: string[]): Promise<string[]> {
  const client = await RawClient.connect({ host, port, noDelay: true });
  try {
    return await client.send(lines.map((line) => line.split(" ")));
  } finally {
    client.close();
  }
}

/** Returns the port of the master that a Sentinel names. */
export async function masterAt(port: number, name = "mymaster"): Promise<number> {
  const [reply] = await send(port, `SENTINEL GET-MASTER-ADDR-BY-NAME ${name}`);
  return Number(reply!.split("\r\n").at(-2));
}

/** Returns a list that collects the messages of a Sentinel, each with its channel in front. */
export async function messagesAt(port: number, pattern = "*"): Promise<string[]> {
  const heard: string[] = [];
  const client = new Redis({ host, port, retryStrategy: () => null }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  client.on("pmessage", (_, channel, message) => heard.push(`${channel} ${message}`));
  await client.psubscribe(pattern);
  return heard;
}

export const switchText = (from: number, to: number, name = "mymaster"): string =>
  `+switch-master ${name} ${host} ${from} ${host} ${to}`;
