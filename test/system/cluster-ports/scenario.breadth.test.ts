// Six Cluster clients, with and without TLS, get the same results from a Valkey Cluster and from
// Ringlet with --cluster-redirects, while the cluster changes.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it, type TestContext } from "vitest";
import { requireFound, requirePackages, requireProgram } from "../helpers/programs.ts";
import {
  EXPECTED,
  glide,
  HOST,
  ioredis,
  KEYS,
  nodeRedis,
  observe,
  type ScenarioClient,
  type Seeds,
  script,
} from "./clients.ts";
import { ring, shards, valkey } from "./clusters.ts";

const run = promisify(execFile);

async function librariesOf(context: TestContext) {
  const find = async (debianPackage: string, program: string, ...check: string[]) => {
    const found = await run(program, check).then(
      () => program,
      () => undefined,
    );
    return requireFound(context, found, `a client is missing: apt-get install ${debianPackage}`);
  };
  const python = await find("python3-redis", "/usr/bin/python3", "-c", "import redis.cluster");
  const php = await find("php-cli php-redis", "php", "--ri", "redis");
  const folder = requirePackages(context, "glide-full");
  return {
    ioredis,
    "node-redis": nodeRedis,
    "valkey-glide": (seeds: Seeds) => glide(folder, seeds),
    "redis-py": (seeds: Seeds) => script(python, "redis-py.py", seeds),
    phpredis: (seeds: Seeds) => script(php, "phpredis.php", seeds),
  };
}

it.for([
  ["a Valkey Cluster", valkey],
  ["a ring", ring],
  ["strict shards", shards],
] as const)(
  "clients count, scan, flush and load functions in %s",
  { timeout: 400_000 },
  async ([, start], context) => {
    const cli = requireProgram(context, "redis-cli");
    const libraries = await librariesOf(context);
    const { plain, tls, events } = await start(context);
    const clients = new Map<string, ScenarioClient>();
    const connect = async (...names: (keyof typeof libraries)[]) => {
      for (const name of names) {
        clients.set(name, await libraries[name](plain));
        clients.set(`${name} with TLS`, await libraries[name](tls));
      }
    };
    await connect("ioredis", "node-redis", "valkey-glide", "redis-py", "phpredis");
    for (const [event, cause] of Object.entries({ "the start": async () => {}, ...events })) {
      await cause();
      // With Valkey too, these libraries still count a master that has just become a replica.
      if (event === "a restart" && start !== ring) await connect("valkey-glide", "redis-py");
      // A library may fail the commands with which it notices a broken connection.
      for (const [name, client] of clients) {
        await expect
          .poll(() => client.write().then(() => "OK", String), {
            message: `${name} after ${event}`,
          })
          .toBe("OK");
      }
      for (const { ports, ca } of [plain, tls]) {
        const flags = ca === undefined ? [] : ["--tls", "--cacert", ca];
        const { stdout } = await run(cli, [...flags, "--cluster", "check", `${HOST}:${ports[1]}`]);
        expect.soft(stdout, `redis-cli after ${event}`).toContain(`[OK] ${KEYS.length} keys in`);
      }
      for (const [name, client] of clients) {
        expect
          .soft(await observe(client).catch(String), `${name} after ${event}`)
          .toEqual(EXPECTED);
      }
    }
  },
);
