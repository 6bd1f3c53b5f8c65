// Simulates a member whose event loop is blocked by a long command, and clients that wait for it.
import { isError, type Reply } from "../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import type { SimulatedRing } from "./simulated-ring.ts";

const REPORT_MS = 40;

/** Blocks members for `ms`, during which they only report progress. They stay paused afterwards. */
export async function work(ring: SimulatedRing, nodes: readonly SimNode[], ms: number) {
  for (const node of nodes) node.pause();
  for (let blockedMs = 0; blockedMs < ms; blockedMs += REPORT_MS) {
    for (const { served } of nodes) served!.node.ring!.longCommands.commandRuns(blockedMs);
    await ring.settle(REPORT_MS);
  }
}

/** Like work(), and lets the members continue. */
export async function runLongCommand(ring: SimulatedRing, nodes: readonly SimNode[], ms: number) {
  await work(ring, nodes, ms);
  for (const node of nodes) node.resume();
}

/**
 * Sends each command from its own client of each member, again whenever it has been answered. The
 * returned function stops the clients, and resolves to their errors.
 */
export async function keepSending(ring: SimulatedRing, lines: readonly string[]) {
  const errors: Reply[] = [];
  const clients: { send(): void; replies: Reply[]; waits: boolean }[] = [];
  for (const node of ring.nodes) {
    for (const line of lines) {
      const connection = await ring.connect(node);
      clients.push({
        send: () => connection.send(line),
        replies: connection.replies,
        waits: false,
      });
    }
  }
  let isOver = false;
  const timer = ring.world.process("small commands").every(70, () => {
    for (const client of clients) {
      if (client.replies.length !== 0) client.waits = false;
      errors.push(...client.replies.splice(0).filter(isError));
      if (client.waits || isOver) continue;
      client.waits = true;
      client.send();
    }
  });
  await ring.settle(200);
  return async () => {
    isOver = true;
    await ring.until(() => clients.every(({ waits }) => !waits));
    timer.cancel();
    return errors;
  };
}

export const warningsOf = (ring: SimulatedRing, sinceMs: number): string[] =>
  ring.cluster.log
    .filter(({ level, atMs }) => atMs > sinceMs && (level === "warn" || level === "error"))
    .map(({ message }) => message);
