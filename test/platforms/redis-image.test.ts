// Runs the forms of a Redis service that Compose files use, with only the image changed.
import { randomUUID } from "node:crypto";
import type { Redis } from "ioredis";
import { beforeAll, expect, it, onTestFailed, onTestFinished } from "vitest";
import { parse, stringify } from "yaml";
import { unfriendlyBytes } from "../unfriendly-data.ts";
import { connect } from "./load.ts";
import { guide, outputOf, PASSWORD, run, write } from "./machine.ts";

const PAGE = "operations/redis-image.md";
const [BUILD, EXAMPLE] = guide("Build the image", PAGE);
const VALUE = unfriendlyBytes("image", 1000);
const CONF = `requirepass ${PASSWORD}\nappendonly yes\nmaxmemory 100mb\n`;
const CONF_PATH = "/usr/local/etc/redis/redis.conf";
const LIMITED = { maxmemory: String(100 * 2 ** 20) };

/** A Compose project with one service, whose port is published. */
class Project {
  readonly folder = `/srv/${randomUUID()}`;

  constructor() {
    let log = "";
    onTestFailed(() => console.log(log));
    onTestFinished(async () => {
      log = await outputOf(`cd ${this.folder}; docker compose logs`);
      await this.compose("down --volumes");
    });
  }

  /** Creates the container, and waits for its health check if it has one. */
  async up(service: object): Promise<void> {
    const common = { image: "ringlet-redis", ports: ["127.0.0.1:6379:6379"] };
    const services = { redis: { ...common, volumes: ["data:/data"], ...service } };
    await write(`${this.folder}/redis.conf`, CONF);
    await write(`${this.folder}/compose.yaml`, stringify({ services, volumes: { data: {} } }));
    await this.compose("up --wait --force-recreate");
  }

  /** Stops the container, which must exit by itself at the first signal. */
  async stop(): Promise<void> {
    await this.compose("stop --timeout 60");
    expect(await this.compose("ps --all --format '{{.ExitCode}}'")).toBe("0");
  }

  /** Returns the user IDs of the server's processes. */
  async users(): Promise<string[]> {
    const top = await run(`cd ${this.folder}; docker top $(docker compose ps -q) -o pid,uid,args`);
    return [...top.matchAll(/^\d+ +(\d+) +(?:redis|valkey)-server/gm)].map(([, user]) => user!);
  }

  compose(command: string): Promise<string> {
    return run(`cd ${this.folder}; docker compose ${command}`);
  }
}

async function client(password?: string): Promise<Redis> {
  const redis = connect(`redis://${password ? `:${password}@` : ""}127.0.0.1:6379`);
  await expect.poll(() => redis.ping()).toBe("PONG");
  return redis;
}

const check = (...test: string[]) => ({ healthcheck: { test, interval: "1s", retries: 60 } });
const withPassword = `--appendonly yes --requirepass ${PASSWORD}`;
const withConf = { volumes: ["data:/data", `./redis.conf:${CONF_PATH}:ro`] };
const example = parse(EXAMPLE!).services.redis;

interface Form {
  readonly service: object;
  readonly password?: string;
  /** The values of CONFIG GET that show the effect of the command. */
  readonly config?: Record<string, string>;
  readonly user?: string;
  readonly persists?: false;
}

const FORMS: Record<string, Form> = {
  "the manual's example": { service: { ...example, ...check(...example.healthcheck.test) } },
  "no command": { service: {} },
  "redis-server with flags": {
    service: { command: `redis-server ${withPassword}` },
    password: PASSWORD,
  },
  "valkey-server with flags": {
    service: { command: `valkey-server ${withPassword}` },
    password: PASSWORD,
  },
  "the path of a redis.conf": {
    service: { command: ["redis-server", CONF_PATH], ...withConf },
    password: PASSWORD,
    config: LIMITED,
  },
  "only flags": { service: { command: "--maxmemory 100mb" }, config: LIMITED },
  "a shell that execs the server": {
    service: {
      command: ["sh", "-c", 'exec redis-server --requirepass "$$REDIS_PASSWORD"'],
      environment: { REDIS_PASSWORD: PASSWORD },
    },
    password: PASSWORD,
  },
  "a shell without exec": {
    service: { command: ["sh", "-c", `redis-server ${withPassword}`] },
    password: PASSWORD,
  },
  "a shell in place of the entry point": {
    service: { entrypoint: ["/bin/sh", "-c", "if true; then\n  redis-server 2>&1\nfi\n"] },
  },
  "Alpine's ash": { service: { command: ["ash", "-c", "redis-server"] } },
  "an application's NODE_OPTIONS": {
    service: { environment: { NODE_OPTIONS: "--require ./tracing.js" } },
  },
  SKIP_DROP_PRIVS: { service: { environment: { SKIP_DROP_PRIVS: "1" } }, user: "0" },
  "a health check with pidof": { service: check("CMD", "pidof", "redis-server") },
  "a flag and its values in one word": {
    service: { command: ["redis-server", "--save 900 1", "--maxmemory 100mb"] },
    config: LIMITED,
  },
  "no persistence": { service: { command: 'redis-server --save ""' }, persists: false },
  "a health check with redis-cli -a": {
    service: {
      command: `redis-server ${withPassword}`,
      ...check("CMD-SHELL", `redis-cli -a ${PASSWORD} ping | grep PONG`),
    },
    password: PASSWORD,
  },
  "a health check with --raw incr": { service: check("CMD", "redis-cli", "--raw", "incr", "ping") },
  "a health check with valkey-cli": { service: check("CMD-SHELL", "valkey-cli ping | grep PONG") },
  "a folder that Docker creates for root": { service: { volumes: ["./data:/data"] } },
  "the user 999:999": { service: { user: "999:999" } },
  "another user": { service: { user: "1234:1234", command: "--appendonly yes" }, user: "1234" },
  "a read-only container without capabilities": {
    service: { user: "999:999", read_only: true, cap_drop: ["ALL"] },
  },
};

beforeAll(() => run(`build-stand-ins\n${BUILD}`));

it.for(Object.entries(FORMS))("runs with %s", async ([, form]) => {
  const { service, password, config = {}, user = "999", persists = true } = form;
  const project = new Project();
  await project.up(service);
  const before = await client(password);
  await before.set("key", VALUE);
  for (const [name, value] of Object.entries(config)) {
    expect(await before.config("GET", name)).toEqual([name, value]);
  }
  expect(await outputOf("redis-cli ping")).toContain(password ? "NOAUTH" : "PONG");
  expect(await project.users()).toEqual([user]);
  await project.stop();

  await project.up(service);
  expect(await (await client(password)).getBuffer("key")).toEqual(persists ? VALUE : null);
});

it.for(["no", "yes"])("takes over from Redis with appendonly %s, and hands back", async (aof) => {
  const project = new Project();
  const data = `${project.folder}/data`;
  /** Runs Debian's Redis on the volume. */
  async function withRedis(flags: string, use: (redis: Redis) => Promise<unknown>) {
    await run(
      `mkdir -p ${data}; systemd-run --collect --unit=peer redis-server --dir ${data} ${flags}`,
    );
    try {
      await use(await client());
    } finally {
      await run("systemctl stop peer");
    }
  }
  // With an append-only file, Redis writes no dump.rdb here, so the data can only come from that file.
  const flags = aof === "yes" ? '--appendonly yes --save ""' : "--appendonly no";
  await withRedis(flags, (redis) => redis.set("old", VALUE));
  const appendOnlyFiles = () =>
    run(`find ${data} -path '*appendonly*' -type f -exec cksum {} + | sort`);
  const original = await appendOnlyFiles();
  expect(original === "").toBe(aof === "no");

  await project.up({ command: `redis-server ${flags}`, volumes: ["./data:/data"] });
  const ringlet = await client();
  expect(await ringlet.getBuffer("old")).toEqual(VALUE);
  await ringlet.set("new", VALUE);
  await project.stop();
  expect(await appendOnlyFiles()).toBe(original);
  expect(await project.compose("logs")).toMatch(/going-back-to-redis.*The RDB file was saved/s);

  await run(`rm -rf ${data}/ringlet ${data}/appendonlydir`);
  await withRedis("--appendonly no", async (redis) => {
    expect(await redis.mgetBuffer("old", "new")).toEqual([VALUE, VALUE]);
  });
});
