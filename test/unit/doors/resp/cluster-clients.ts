// Simulated clusters of each kind, with clients whose input reaches a member without delay.
import { nodeCommands } from "../../../../src/runtime/node/all-commands.ts";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { strictServices } from "../../cluster/membership/strict-ring.ts";
import { type RingOptions, startRing, TWO_PER_RACK } from "../../ring/commands/simulated-ring.ts";
import { TestClient } from "../../server/node-under-test.ts";
import { encodeRequest } from "../../store/harness.ts";

export const LATENCY_MS = 10;
const END = "$3\r\nend\r\n";
export const range = (length: number) => Array.from({ length }, (_, i) => `${i}`);
export const requests = (text: string) =>
  text
    .split(", ")
    .map((line) => encodeRequest(line.split(" ")))
    .join("");
/** Repeats commands, with the number of the repetition in place of "#". */
export const times = (count: number, text: string) =>
  range(count)
    .map((i) => text.replaceAll("#", i))
    .join(", ");

export function strict(strictShards: boolean): RingOptions {
  const settings = { strictDatabases: "all", strictShards, diskReserveBytes: 4096 };
  return { settings, services: strictServices(settings), disks: true };
}

export async function start(options: RingOptions = {}) {
  const services = () => ({ commands: nodeCommands });
  const ring = await startRing({ latencyMs: () => LATENCY_MS, services, ...options });
  await ring.until(() =>
    ring.nodes.every(({ served }) => served!.dispatcher.strict?.group.isReady ?? true),
  );
  const roundTrips = (count: number) => ring.world.until(() => false, count * 2 * LATENCY_MS);

  function connect(node: SimNode): TestClient {
    const client = new TestClient("127.0.0.1:50000");
    node.served!.accept(client);
    return client;
  }
  /** Sends commands, and returns all output up to their last reply. */
  async function ask(client: TestClient, text?: string): Promise<string> {
    client.sendBytes(requests(text === undefined ? "ECHO end" : `${text}, ECHO end`));
    let output = "";
    await ring.until(() => {
      output += client.take();
      return output.endsWith(END);
    });
    return output.slice(0, -END.length);
  }
  /** Returns a function that takes the messages that have arrived. */
  async function subscribe(node: SimNode): Promise<() => string[]> {
    const client = connect(node);
    await ask(client, "HELLO 3, PSUBSCRIBE news other __key*, SSUBSCRIBE news");
    await roundTrips(1);
    return () => messagesOf(client);
  }
  return { ...ring, roundTrips, connect, ask, subscribe };
}

export const messagesOf = (client: TestClient): string[] =>
  client
    .take()
    .split(">")
    .slice(1)
    .map((push) => push.split("\r\n").at(-2)!);

export type Mode = [name: string, options: RingOptions];
export const MODES: Mode[] = [
  ["a ring", {}],
  ["strict databases", strict(false)],
  ["strict shards", { ...strict(true), places: TWO_PER_RACK }],
];
