// Runs the package on Node.js for ARM64, which QEMU emulates.
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { connect, Load } from "./load.ts";
import { CLUSTER_SECRET, outputOf, PASSWORD, run } from "./machine.ts";

const NODE = {
  x64: "node",
  arm64: "qemu-aarch64 -L /usr/aarch64-linux-gnu /opt/parts/node/arm64/bin/node",
};
type Processor = keyof typeof NODE;

const urlOf = (host: number) => `redis://:${PASSWORD}@10.0.0.${host}:8102`;
const stop = (host: number) => run(`systemctl stop node${host}`);

/** Starts a server on one of the machine's addresses, and waits until it listens. */
async function start(host: number, processor: Processor, flags: string): Promise<void> {
  const secret = flags.includes("--peers") ? `RINGLET_CLUSTER_SECRET=${CLUSTER_SECRET}` : "";
  await run(`systemd-run --collect --unit=node${host} env RINGLET_REQUIREPASS=${PASSWORD} ${secret} \
    ${NODE[processor]} /opt/${processor}/node_modules/.bin/ringlet serve --bind 10.0.0.${host} \
    --stats-listen 10.0.0.${host}:22222 ${flags}`);
  onTestFinished(async () => void (await outputOf(`systemctl stop node${host}`)));
  await answers(host, "healthz");
}

const answers = (host: number, path: string) =>
  expect.poll(async () => (await fetch(`http://10.0.0.${host}:22222/${path}`)).ok).toBe(true);

beforeAll(async () => {
  for (const [processor, node] of Object.entries(NODE)) {
    await run(
      `npm install --prefix /opt/${processor} --cpu=${processor} --ignore-scripts ./ringlet-*.tgz`,
    );
    expect(await run(`${node} -p process.arch`)).toBe(processor);
  }
});

it("runs Lua and JSON in a standalone node, whose directory moves between ARM and x64", async () => {
  const script = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
  const turns = ["x64", "arm64", "x64"] as const;
  for (const [turn, processor] of turns.entries()) {
    await start(1, processor, "--data /var/lib/moved");
    const client = connect(urlOf(1));
    await client.call("JSON.SET", "document", "$", '{"turns":[]}', "NX");
    await client.call("JSON.ARRAPPEND", "document", "$.turns", `"${processor}"`);
    expect(await client.eval(script, 1, "counter", 10)).toBe(10 * (turn + 1));
    expect(JSON.parse((await client.call("JSON.GET", "document")) as string)).toEqual({
      turns: turns.slice(0, turn + 1),
    });
    client.disconnect();
    await stop(1);
  }
});

it("restarts a strict member on ARM beside two members on x64", async () => {
  // An emulated member is too slow for the default election timeout.
  const flags = (host: number) =>
    `--peers 10.0.0.1,10.0.0.2,10.0.0.3 --group-election 3000 --data /var/lib/member${host}`;
  for (const host of [2, 3]) await start(host, "x64", flags(host));
  await start(1, "arm64", flags(1));
  await answers(1, "readyz");

  const load = await Load.start(urlOf(1));
  await load.survives("the restart of an emulated member", async () => {
    await stop(1);
    await start(1, "arm64", flags(1));
    await answers(1, "readyz");
  });
});
