// Measures one event: starts the writers of all clients, causes the event, and reads the keys back.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClientMode, ClientSettings, FailoverEvent } from "../options.ts";
import type { Processes } from "../processes.ts";
import { ask } from "../servers.ts";
import type { Client } from "./clients.ts";
import { cause } from "./events.ts";
import { HASH_TAG, INTERVAL_MS, MASTER_NAME } from "./protocol.ts";
import { type Member, type Target, withTarget } from "./targets.ts";
import { type Experience, WriterProcess } from "./writer-process.ts";

export interface Scenario {
  readonly target: Target;
  readonly mode: ClientMode;
  readonly event: FailoverEvent;
  readonly settings: ClientSettings;
}

/** What one client saw in one run. */
export interface Sample extends Scenario, Experience {
  readonly client: Client;
  /** When the event began, in ms since 1970. */
  readonly began: number;
  readonly acknowledged: number;
  /** The number of acknowledged writes whose keys are missing at the end. */
  readonly lost: number;
}

/** The timeouts for the first write of all clients, and for their recovery after an event, in ms. */
const START_MS = 20_000;
const RECOVERY_MS = 12_000;
/** How long the clients write undisturbed before and after the event, in ms. */
const CALM_MS = 1000;
/** The least age of the idle connections. A shutdown waits for one that was used in the last 2 s. */
const IDLE_AGE_MS = 2500;
const LOOK_MS = 50;
const KEYS_PER_READ = 200;

export async function measure(
  processes: Processes,
  scenario: Scenario,
  clients: readonly Client[],
): Promise<Sample[]> {
  const { target, mode, event, settings } = scenario;
  const samples: Sample[] = [];
  await withTarget(processes, target, mode, async (started) => {
    const { members, ports } = await arrange(started, mode);
    const idle = await Promise.all(
      members
        .flatMap(({ server, sentinelPort }) => [server.port, sentinelPort ?? []].flat())
        .map(openIdle),
    );
    const aged = sleep(IDLE_AGE_MS);
    const writers = clients.map(
      (client) =>
        new WriterProcess(processes, client, {
          client: client.name,
          mode,
          ports,
          masterName: MASTER_NAME,
          prefix: `${HASH_TAG}:${client.name}:`,
          intervalMs: INTERVAL_MS,
          isTuned: settings === "recommended",
          settings: client.modes[mode]!,
        }),
    );
    try {
      await untilWorking(writers, START_MS);
      const broken = writers.find(({ isWorking }) => !isWorking);
      if (broken) throw new Error(`${broken.client.label} cannot write: ${broken.lastError}`);
      await Promise.all([sleep(CALM_MS), aged]);

      const began = Date.now();
      const running = await cause(event, members, mode);
      await sleep(CALM_MS);
      await untilWorking(writers, RECOVERY_MS);
      await sleep(CALM_MS);
      const experiences = writers.map((writer) => writer.experience(began));
      await Promise.all(writers.map((writer) => writer.stop()));

      const master = await masterPort(running.at(-1)!, mode);
      for (const [i, { client, acknowledgedKeys: keys }] of writers.entries()) {
        const counts = { acknowledged: keys.length, lost: await countMissing(master, keys) };
        samples.push({ ...scenario, ...experiences[i]!, ...counts, client, began });
      }
    } finally {
      await Promise.all(writers.map((writer) => writer.stop()));
      for (const socket of idle) socket.destroy();
    }
  });
  return samples;
}

/**
 * Returns the members, beginning with the one that the clients will write to, and the ports to
 * give to the clients. Most clients ask the first port first. Where possible it belongs to the
 * member that fails, which is the worst case.
 */
async function arrange(started: readonly Member[], mode: ClientMode) {
  const port = await masterPort(started[0]!, mode);
  const used = started.find(({ server }) => server.port === port);
  if (used === undefined) throw new Error(`the master's port ${port} belongs to no member`);
  const members = [used, ...started.filter((member) => member !== used)];
  // In a ring, each Sentinel names a different master, so the Sentinel that was asked stays first.
  const ports =
    mode === "sentinel"
      ? started.map(({ sentinelPort }) => sentinelPort!)
      : members.map(({ server }) => server.port);
  return { members, ports };
}

/** Returns the port to which a client that asks this member sends its writes. */
async function masterPort({ server, sentinelPort }: Member, mode: ClientMode): Promise<number> {
  if (mode === "sentinel") {
    const reply = await ask(sentinelPort!, `SENTINEL GET-MASTER-ADDR-BY-NAME ${MASTER_NAME}`);
    return Number(reply.split("\r\n").at(-1));
  }
  const reply = await ask(server.port, `EXISTS ${HASH_TAG}`);
  return Number(/^-MOVED .*:(\d+)$/.exec(reply)?.[1] ?? server.port);
}

/** Opens a connection that ignores the server's close, like an unused connection in a pool. */
async function openIdle(port: number): Promise<Socket> {
  const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  socket.write("PING\r\n");
  await once(socket, "data");
  return socket.on("error", () => {});
}

/** Waits until all clients write successfully, or until the timeout. */
async function untilWorking(writers: readonly WriterProcess[], timeoutMs: number): Promise<void> {
  const until = performance.now() + timeoutMs;
  while (!writers.every(({ isWorking }) => isWorking) && performance.now() < until) {
    await sleep(LOOK_MS);
  }
}

async function countMissing(port: number, keys: readonly string[]): Promise<number> {
  let missing = keys.length;
  for (let from = 0; from < keys.length; from += KEYS_PER_READ) {
    const reply = await ask(port, `EXISTS ${keys.slice(from, from + KEYS_PER_READ).join(" ")}`);
    if (!reply.startsWith(":")) throw new Error(`the keys cannot be read back: ${reply}`);
    missing -= Number(reply.slice(1));
  }
  return missing;
}
