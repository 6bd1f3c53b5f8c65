// Evicts each pod of kubernetes.yaml as soon as the previous one is ready, while the others still
// resolve its name to the first address. Prints the counter after each step. It needs its own namespaces.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { Redis } from "ioredis";
import { HOSTS, Network } from "../../whole-system/network.ts";
import { sh } from "../../whole-system/shell.ts";
import { kubernetesMembers } from "../helpers/deploy-files.ts";
import { until } from "../helpers/until.ts";

const [main, folder, services] = process.argv.slice(2) as [string, string, "with" | "without"];
const SECRETS = { password: "the password", cluster: "the secret of the cluster" };
const DOMAIN = "shop.svc.cluster.local";

const network = await Network.create();
const members = kubernetesMembers(SECRETS);
const ips: string[] = [...HOSTS];
// No name server listens in these namespaces. The lines for the other pods stand for its cache.
writeFileSync(`${folder}/resolv.conf`, `nameserver 127.0.0.1\nsearch ${DOMAIN}\n`);

function start(i: number): ChildProcess {
  const { args, env } = members[i]!;
  const lines = members.map(({ host }, j) =>
    j === i ? `${ips[i]} ${host}.${DOMAIN}\n` : `${HOSTS[j]} ${host}\n`,
  );
  if (services === "with") lines.push(...ips.map((ip, j) => `${ip} ringlet-${j}\n`));
  writeFileSync(`${folder}/hosts${i}`, lines.join(""));
  mkdirSync(`${folder}/data${i}`, { recursive: true });
  const mounts = `mount --bind hosts${i} /etc/hosts; mount --bind resolv.conf /etc/resolv.conf`;
  const [program, ...words] = [...network.prefixes[i]!, "unshare", "--mount", "--uts", "sh", "-ec"];
  return spawn(
    program!,
    [
      ...words,
      `${mounts}; hostname ringlet-${i}; exec "$@"`,
      "sh",
      process.execPath,
      main,
      ...args,
    ],
    {
      cwd: folder,
      env: { ...env, PATH: process.env.PATH, RINGLET_DATA: `data${i}` },
      stdio: ["ignore", "ignore", "inherit"],
    },
  );
}

const ready = (i: number) =>
  until(() =>
    fetch(`http://${ips[i]}:22222/readyz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );

async function increment(i: number): Promise<void> {
  const client = new Redis(8102, ips[i]!, { password: SECRETS.password });
  console.log(await client.incr("counter"));
  client.disconnect();
}

const pods = [0, 1, 2].map(start);
await Promise.all([0, 1, 2].map(ready));

async function evict(i: number): Promise<void> {
  pods[i]!.kill("SIGTERM");
  await once(pods[i]!, "exit");
  await increment((i + 1) % 3);
}

async function restart(i: number): Promise<void> {
  ips[i] = `10.63.0.${i + 11}`;
  await sh(`ip addr flush dev eth0; ip addr add ${ips[i]}/24 dev eth0`, network.prefixes[i]);
  pods[i] = start(i);
  await ready(i);
}

for (const i of [2, 1]) {
  await evict(i);
  await restart(i);
}
// The majority now consists of two pods that were both replaced.
await evict(0);
// Only the Services lead the last pod to the others.
if (services === "with") await restart(0);
process.exit(0);
