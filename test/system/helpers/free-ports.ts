// Gives tests loopback ports that no other process with tests is given. A process claims a block of
// ports by listening on its first port, so the claim ends with the process. VITEST_POOL_ID cannot
// select the block, because runs overlap, and vitest gives several workers the same ID.
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { until } from "./until.ts";

const HOST = "127.0.0.1";
/** The blocks end below the ephemeral ports, which outgoing connections and port 0 are given. */
const [FIRST_PORT, END_PORT] = [12_000, 32_000];
const BLOCK_PORTS = 100;
/** Servers take these ports by default, without a claim: the HTTP endpoints and Sentinel. */
const DEFAULT_PORTS = [22_222, 26_379, 28_102];
/** A listener on this port claims the HTTP ports of `ringlet dev`, which begin at 22222. */
const CLAIM_OF_DEV = 22_200;
/** A worker releases older blocks than these, because their tests have long finished. */
const HELD_BLOCKS = 10;
/** The first three digits of ranges with default ports, and of ports that fetch() and browsers refuse. */
const UNUSABLE_TENS = [636, 810, 820, 830, 506, 600, 656, 666];
/** The ranges of ten ports. Every other one stays unused, because `ringlet dev` adds 10 for its peers. */
const TENS = Array.from({ length: 250 }, (_, i) => 500 + 2 * i).filter(
  (digits) => !UNUSABLE_TENS.includes(digits),
);
/** A listener on this port plus 500 claims the ports 5000 to 5009, and so on. */
const CLAIMS_OF_TEN_PORTS = 4000;

const ownPorts = claimedPorts();

/**
 * Returns free ports that belong to this worker. They stay free until a server binds them, and while
 * that server is down.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const { value: port } = await ownPorts.next();
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

async function* claimedPorts(): AsyncGenerator<number, never> {
  const held: PortRange[] = [];
  for (;;) {
    const block = await claimBlocks(1);
    if (held.push(block) > HELD_BLOCKS) held.shift()!.release();
    for (let i = 0; i < BLOCK_PORTS - 1; i++) yield block.first + i;
  }
}

export interface PortRange {
  readonly first: number;
  release(): void;
}

/**
 * Claims adjacent blocks, for a server that derives further ports from the one that it is given. The
 * usable ports are the 99 from `first`, the 99 from `first + 100`, and so on.
 */
export async function claimBlocks(count: number): Promise<PortRange> {
  const starts = (END_PORT - FIRST_PORT) / BLOCK_PORTS - count + 1;
  // Not seeded: the previous owner of a block may still be stopping its servers.
  const offset = randomInt(starts);
  for (let i = 0; i < starts; i++) {
    const start = FIRST_PORT + ((offset + i) % starts) * BLOCK_PORTS;
    if (DEFAULT_PORTS.some((port) => port >= start && port < start + count * BLOCK_PORTS)) continue;
    const release = await claim(Array.from({ length: count }, (_, n) => start + n * BLOCK_PORTS));
    if (release !== undefined) return { first: start + 1, release };
  }
  throw new Error(`other tests have claimed all ports from ${FIRST_PORT} to ${END_PORT}`);
}

export interface TenPorts {
  /** The ports are these three digits, followed by any digit. */
  readonly digits: number;
  release(): void;
}

/**
 * Claims ten consecutive ports with four digits, as in the manual. The claim is a listener on another
 * port, because the ten ports stay unused until the test's servers have started.
 */
export async function claimTenPorts(): Promise<TenPorts> {
  for (;;) {
    const digits = TENS[randomInt(TENS.length)]!;
    const release = await claim([CLAIMS_OF_TEN_PORTS + digits]);
    if (release === undefined) continue;
    const ports = Array.from({ length: 10 }, (_, i) => digits * 10 + i);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return { digits, release };
    release();
  }
}

/**
 * Runs `start`, which must resolve once the nodes of a `ringlet dev` listen. That command takes the
 * default HTTP ports if they are free, so only one can start at a time.
 */
export async function withDevPorts<T>(start: () => Promise<T>): Promise<T> {
  let release: (() => void) | undefined;
  await until(async () => {
    release = await claim([CLAIM_OF_DEV]);
    return release !== undefined;
  });
  return await start().finally(release);
}

/** Listens on all these ports or on none. Returns a function that closes the listeners. */
async function claim(ports: readonly number[]): Promise<(() => void) | undefined> {
  const servers = await Promise.all(ports.map(listenIfFree));
  const release = () => {
    for (const server of servers) server?.close();
  };
  if (!servers.includes(undefined)) return release;
  release();
  return undefined;
}

async function isFree(port: number): Promise<boolean> {
  const server = await listenIfFree(port);
  if (server === undefined) return false;
  await once(server.close(), "close");
  return true;
}

function listenIfFree(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy());
  return new Promise((resolve) => {
    server.once("error", () => resolve(undefined));
    server.listen(port, HOST, () => resolve(server.unref()));
  });
}
