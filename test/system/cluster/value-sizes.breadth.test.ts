/**
 * Tests values of every size on every path between members: within a rack (local or forwarded to
 * the owner), between racks and between datacenters, with and without link encryption, and with
 * embedded stores and backends. With RINGLET_ALL_VALUES=1, as in `.ci/run --full`, all combinations
 * and the largest value are tested. Otherwise only some are.
 */
import { createHash, generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { type ClusterMember, type Place, startCluster } from "../helpers/cluster-harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { requireProgram } from "../helpers/programs.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";

const MIB = 1024 * 1024;
const SIZES = [1, 16_319, 16_320, 16_321, 65_535, 65_536, 65_537, MIB];
const LONGEST = 64 * MIB;
const MIDDLE = 2 ** 31;

/** The first two share the keys of a rack. */
const PLACES: readonly Place[] = [
  { datacenter: "dc1", rack: "r1", tokens: "0" },
  { datacenter: "dc1", rack: "r1", tokens: String(MIDDLE) },
  { datacenter: "dc1", rack: "r2", tokens: "0" },
  { datacenter: "dc2", rack: "r1", tokens: "0" },
];

const STORES = ["embedded", "redis"] as const;
const SECURITY = ["none", "a secret", "secure_server_option: all", "TLS"] as const;
type Store = (typeof STORES)[number];
type Security = (typeof SECURITY)[number];

const isWhole = process.env.RINGLET_ALL_VALUES === "1";
const ALL = STORES.flatMap((store) => SECURITY.map((security) => ({ store, security })));
const SOME = ALL.filter(
  ({ store, security }) => security === (store === "redis" ? "a secret" : "none"),
);

it.for(isWhole ? ALL : SOME)(
  "$store, $security: values of every size arrive intact on every route",
  async ({ store, security }, context) => {
    const { members } = await startMembers(context, store, security);
    const sizes = isWhole ? [...SIZES, LONGEST] : SIZES;
    const clients = members.map(clientOf);
    for (const size of sizes) {
      const value = bytesOf(size);
      // One key of each member of the first rack, and writers on both sides of every way.
      const keys = [0, 1, 2, 3].flatMap((writer) => keysOf(`${size}:${writer}`));
      // The longest takes long: the way through all of them is enough.
      for (const key of size === LONGEST ? keys.slice(1, 2) : keys) {
        const writer = Number(key.split(":")[1]);
        expect(await clients[writer]!.set(key, value)).toBe("OK");
        for (const [reader, client] of clients.entries()) {
          await until(
            async () => isSame(await client.getBuffer(key), value),
            () => `${key}, written through ${writer}, is another one through ${reader}`,
          );
        }
        await clients[writer]!.del(key);
      }
    }
    // No link was lost on the way.
    for (const member of members) expect(member.log).not.toMatch(/overflow|was lost/);
  },
);

async function startMembers(context: TestContext, store: Store, security: Security) {
  const directory = testDirectory();
  const securityFlags = flagsFor(context, security, directory);
  const flags: string[][] = [];
  for (const index of PLACES.keys()) {
    const path = join(directory, `node${index}.yml`);
    const lines = ["dyn_o_mite:", ...securityFlags.lines];
    if (store === "redis") {
      const server = await RestartableServer.redis(context, { port: await freePort() });
      lines.push("data_store: 0", "servers:", `- ${server.entry}`);
    } else lines.push("data_store: embedded");
    writeFileSync(path, `${lines.join("\n  ")}\n`);
    const levels = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
    // A busy machine moves so much more slowly than a second takes, and a node that it keeps from
    // running is not gone.
    const patience = ["--request-timeout-ms", "60000", "--link-timeout-ms", "60000"];
    flags.push(["--conf-file", path, ...securityFlags.flags(index), ...levels, ...patience]);
  }
  const cluster = await startCluster({
    places: PLACES,
    flagsOf: (index) => flags[index]!,
    ...(security === "a secret" && { secretOf: () => "a secret of sixteen bytes or more" }),
  });
  await cluster.ready();
  return cluster;
}

function flagsFor(context: TestContext, security: Security, directory: string) {
  switch (security) {
    case "none":
    case "a secret":
      return { lines: [], flags: () => [] };
    case "secure_server_option: all": {
      const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
      const path = join(directory, "ring.pem");
      writeFileSync(path, privateKey.export({ type: "pkcs1", format: "pem" }));
      return { lines: [security, `pem_key_file: ${path}`], flags: () => [] };
    }
    case "TLS": {
      requireProgram(context, "openssl");
      const authority = new Authority(directory, "ca");
      const flags = (index: number) => {
        const { cert, key } = authority.issue(`n${index}`);
        return [
          ...["--peer-tls-cert-file", cert, "--peer-tls-key-file", key],
          ...["--peer-tls-ca-cert-file", authority.file],
        ];
      };
      return { lines: [], flags };
    }
  }
}

function clientOf({ port }: ClusterMember): Redis {
  const client = new Redis({ port, host: "127.0.0.1", maxRetriesPerRequest: 0 });
  client.on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

/** Keys with this beginning: of the first member, and of the second. */
function keysOf(beginning: string): string[] {
  const codec = loadCodec();
  const keys: (string | undefined)[] = [undefined, undefined];
  for (let i = 0; keys.includes(undefined); i++) {
    const key = `${beginning}:${i}`;
    keys[codec.hashKey("murmur", key).words[0]! < MIDDLE ? 0 : 1] ??= key;
  }
  return keys as string[];
}

/** Bytes of which no two parts are the same. */
function bytesOf(size: number): Buffer {
  const blocks = Math.ceil(size / 32);
  const value = Buffer.alloc(blocks * 32);
  for (let block = 0; block < blocks; block++) value.writeUInt32LE(block, block * 32);
  const noise = createHash("sha256").update(String(size)).digest();
  for (let at = 4; at < value.length; at += 32) noise.copy(value, at, 0, 28);
  return value.subarray(0, size);
}

function isSame(one: Buffer | null, other: Buffer): boolean {
  return one?.equals(other) ?? false;
}
