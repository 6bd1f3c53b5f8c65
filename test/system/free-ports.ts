// Gives tests loopback ports that no other process with tests is given.
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:net";

const HOST = "127.0.0.1";
const FIRST_PORT = 12_000;
/** The port range is split into shares, one for each process that runs tests. */
const SHARES = 16;
const PORTS_OF_SHARE = 1250;
/** A listener on this port plus 500 claims the ports 5000 to 5009, and so on. */
const CLAIMS_OF_TEN_PORTS = 4000;
let ownShare: Promise<number> | undefined;
const given = new Set<number>();

/**
 * Returns free ports below the ephemeral range, so that a restarted member finds its ports still
 * free. No port is returned twice, either in this test file or in one that runs in parallel.
 */
export async function freePorts(count: number): Promise<number[]> {
  ownShare ??= claimShare();
  const share = await ownShare;
  const held: Server[] = [];
  const ports: number[] = [];
  while (ports.length < count) {
    // Not seeded: the previous owner of the share may still be stopping its servers.
    const port = FIRST_PORT + SHARES * randomInt(1, PORTS_OF_SHARE) + share;
    if (given.has(port)) continue;
    const server = await listenIfFree(port);
    if (server === undefined) continue;
    given.add(port);
    held.push(server);
    ports.push(port);
  }
  for (const server of held) {
    server.close();
    await once(server, "close");
  }
  return ports;
}

/**
 * Claims a share until this process exits, by listening on its first port. VITEST_POOL_ID cannot
 * select the share: after the first group of projects, vitest gives several workers the same ID.
 */
async function claimShare(): Promise<number> {
  for (let share = 0; share < SHARES; share++) {
    const server = await listenIfFree(FIRST_PORT + share);
    if (server === undefined) continue;
    server.unref();
    return share;
  }
  // With more workers than shares, two of them draw from the same ports.
  return randomInt(SHARES);
}

export interface TenPorts {
  /** The ports are these three digits, followed by any digit. */
  readonly digits: number;
  release(): void;
}

/**
 * Claims ten consecutive ports, in a range that freePorts() does not use. The claim is a listener on
 * another port, because the ten ports stay unused until the test's servers have started.
 */
export async function claimTenPorts(): Promise<TenPorts> {
  for (;;) {
    const digits = randomInt(500, 630);
    const claim = await listenIfFree(CLAIMS_OF_TEN_PORTS + digits);
    if (claim === undefined) continue;
    const ports = Array.from({ length: 10 }, (_, i) => digits * 10 + i);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) {
      claim.unref();
      return { digits, release: () => void claim.close() };
    }
    claim.close();
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenIfFree(port);
  if (server === undefined) return false;
  await once(server.close(), "close");
  return true;
}

function listenIfFree(port: number): Promise<Server | undefined> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once("error", () => resolve(undefined));
    server.listen(port, HOST, () => resolve(server));
  });
}
