// Starts Ringlet in one mode, and the Valkey servers that it is compared with.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LargeValueSetup, Mode } from "../options.ts";
import type { Processes } from "../processes.ts";
import { untilLatestFormat, withRing } from "../ring-servers.ts";
import {
  ask,
  freePort,
  type Server,
  startRedis,
  startRinglet,
  untilReply,
  withReplicatedRedis,
} from "../servers.ts";
import { leaderFirst, STRICT_RACKS } from "../strict-members.ts";
import type { Endpoints } from "./operations.ts";

export interface System extends Endpoints {
  readonly servers: readonly Server[];
}

export interface Plan {
  readonly processes: Processes;
  readonly valkey: string;
  readonly mode: Mode;
  readonly setup: LargeValueSetup;
}

/** A plan, and the temporary folder of its data and keys. */
type Placed = Plan & { readonly folder: string };

export async function withSystems(
  plan: Plan,
  work: (valkey: System, ringlet: System) => Promise<void>,
): Promise<void> {
  const placed = { ...plan, folder: mkdtempSync(join(tmpdir(), "ringlet-bench-")) };
  try {
    if (isEncrypted(plan)) writeKeys(placed.folder);
    await withValkey(placed, (valkey) => withRinglet(placed, (ringlet) => work(valkey, ringlet)));
  } finally {
    rmSync(placed.folder, { recursive: true, force: true });
  }
}

const isEncrypted = ({ setup }: Plan): boolean => setup === "tls" || setup === "secret";

function writeKeys(folder: string): void {
  writeFileSync(join(folder, "secret"), randomBytes(32).toString("hex"), { mode: 0o600 });
  const request = "req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -subj /CN=bench -days 1";
  const names = ["-addext", "subjectAltName=IP:127.0.0.1"];
  execFileSync("openssl", [...request.split(" "), ...names], { cwd: folder, stdio: "ignore" });
}

/** Returns the flags of the certificate. Their names are the same in Valkey and in Ringlet. */
const tlsFlags = (folder: string, prefix = "--tls"): string[] => [
  ...[`${prefix}-cert-file`, join(folder, "cert"), `${prefix}-key-file`, join(folder, "key")],
  ...[`${prefix}-ca-cert-file`, join(folder, "cert"), `${prefix}-auth-clients`, "no"],
];

function systemOf(
  { setup, folder }: Placed,
  servers: readonly Server[],
  tlsPortOf: (server: Server) => number,
): System {
  const addressOf = (server: Server) =>
    setup === "tls"
      ? { port: tlsPortOf(server), ca: readFileSync(join(folder, "cert")) }
      : { port: server.port };
  return { servers, client: addressOf(servers[0]!), subscriber: addressOf(servers.at(-1)!) };
}

async function withValkey(plan: Placed, work: (system: System) => Promise<void>): Promise<void> {
  const { processes, valkey, mode, setup, folder } = plan;
  const flags = [
    ...(setup === "memory" ? [] : ["--appendonly", "yes", "--appendfsync", "everysec"]),
    ...["--client-output-buffer-limit", "replica 0 0 0"],
    ...(isEncrypted(plan) ? tlsFlags(folder) : []),
  ];
  const run = async (servers: readonly Server[]) => {
    const ports = isEncrypted(plan) ? await encrypt(servers) : [];
    await work(systemOf(plan, servers, (server) => ports[servers.indexOf(server)]!));
  };
  if (mode !== "standalone") return withReplicatedRedis(processes, run, valkey, flags);
  const server = await startRedis(processes, valkey, [...flags, "--dir", folder]);
  return run([server]).finally(() => server.stop());
}

/** Opens a TLS port on each Valkey server, moves the replicas to it, and returns the ports. */
async function encrypt(servers: readonly Server[]): Promise<number[]> {
  const ports: number[] = [];
  for (const server of servers) {
    ports.push(await freePort());
    const reply = await ask(server.port, `CONFIG SET tls-port ${ports.at(-1)} tls-replication yes`);
    if (reply !== "+OK") throw new Error(`${server.name} cannot use TLS: ${reply}`);
    if (server === servers[0]) continue;
    await ask(server.port, `REPLICAOF 127.0.0.1 ${ports[0]}`);
    await untilReply(server, "INFO replication", /master_link_status:up/);
  }
  return ports;
}

async function withRinglet(plan: Placed, work: (system: System) => Promise<void>): Promise<void> {
  const { processes, mode, setup, folder } = plan;
  const ports = [await freePort(), await freePort(), await freePort()];
  const flagsOf = (node: number) => [
    ...(setup === "memory" ? [] : ["--data", join(folder, `node-${node}`), "--fsync", "everysec"]),
    ...(setup === "tls" ? [...tlsFlags(folder), "--tls-port", `${ports[node]}`] : []),
  ];
  if (mode === "standalone") {
    const node = await startRinglet(processes, "Ringlet", flagsOf(0));
    return work(systemOf(plan, [node], () => ports[0]!)).finally(() => node.stop());
  }
  const flags = [
    ...(mode === "strict" ? ["--strict", "all"] : []),
    ...(setup === "tls" ? tlsFlags(folder, "--peer-tls") : []),
    ...(setup === "secret" ? ["--cluster-secret-file", join(folder, "secret")] : []),
  ];
  const shape = { racks: STRICT_RACKS, level: "dc_quorum", flags, flagsOf };
  return withRing(processes, shape, async (nodes: readonly Server[]) => {
    await untilLatestFormat(nodes);
    const ordered = mode === "strict" ? await leaderFirst(nodes) : nodes;
    const servers = setup === "follower" ? ordered.toReversed() : ordered;
    await work(systemOf(plan, servers, (server) => ports[nodes.indexOf(server)]!));
  });
}
