/** Shared helpers for the tests of a node with a memcached backend. */
import { once } from "node:events";
import { connect } from "node:net";
import { onTestFinished } from "vitest";
import type { RunningNode } from "../helpers/harness.ts";
import { withoutPadding } from "./generated-commands.ts";

export async function metricOf(node: RunningNode, name: string): Promise<number> {
  const text = await (await fetch(`${node.statsUrl}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, "m").exec(text)?.[1]);
}

export const withoutTime = (answer: string) =>
  withoutPadding(answer).replace(/ t[1-9]\d*/g, " t<left>");

/** Sends bytes and returns everything received until the connection closes. */
export async function exchange(node: RunningNode, bytes: Buffer): Promise<Buffer> {
  const socket = connect(node.port, node.host);
  onTestFinished(() => void socket.destroy());
  const parts: Buffer[] = [];
  socket.on("data", (part: Buffer) => parts.push(part));
  socket.write(bytes);
  await once(socket, "close");
  return Buffer.concat(parts);
}
