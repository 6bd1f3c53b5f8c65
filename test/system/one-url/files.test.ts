// Checks that the files in deploy/ and the manual agree with what the tests run.
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { BULLMQ, IOREDIS, NODE_REDIS, REDIS_PY } from "../../../bench/client-failover/settings.ts";
import {
  composeMembers,
  type DeployedMember,
  kubernetesMembers,
  podVariables,
  readDeployFile,
  readWithWeb,
  type Variables,
} from "../helpers/deploy-files.ts";
import { blocksOf } from "../helpers/page-shell.ts";

const SECRETS = { password: "password", cluster: "secret" };
const CONFIG = readDeployFile("haproxy.cfg").replace(/^ *(#.*)?\n/gm, "");
const PORT = Number(/bind :(\d+)/.exec(CONFIG)![1]);
/** The folder in which HAProxy's image looks for haproxy.cfg. */
const FOLDER = "/usr/local/etc/haproxy";

/** Returns the distinct servers of the configuration, as "host:port, check port". */
function serversOf(env: Variables): string[] {
  const servers = [...CONFIG.matchAll(/server \w+ "\$\{(\w+)\}:(\d+)" check port (\d+)/g)];
  const hostOf = (name: string) => env[name] ?? CONFIG.match(`presetenv ${name} (.*)`)![1];
  return [...new Set(servers.map(([, name, port, check]) => `${hostOf(name!)}:${port}, ${check}`))];
}

/** Returns the same for a member, whose HTTP endpoints must listen on all interfaces. */
function addressOf({ host, clientPort, args, env }: DeployedMember): string {
  const flag = args.indexOf("--stats-listen");
  const stats = flag < 0 ? env.RINGLET_STATS_LISTEN! : args[flag + 1]!;
  return `${host}:${clientPort}, ${stats.replace("0.0.0.0:", "")}`;
}

it("compose.yaml publishes HAProxy in front of its members", () => {
  const { ports, volumes } = parse(readDeployFile("compose.yaml")).services.balancer;
  expect(ports).toEqual([`127.0.0.1:${PORT}:${PORT}`]);
  expect(volumes).toEqual([`./haproxy.cfg:${FOLDER}/haproxy.cfg:ro`]);
  expect(serversOf({})).toEqual(composeMembers(SECRETS).map((member) => addressOf(member)));
});

it("kubernetes.yaml has a Service for HAProxy, with the same configuration", () => {
  const objects = parseAllDocuments(readDeployFile("kubernetes.yaml")).map((each) => each.toJS());
  const find = (kind: string) =>
    objects.find((one) => one.kind === kind && one.metadata.name === "ringlet-balancer");
  const { metadata, spec } = find("Deployment").spec.template;
  expect(find("Service").spec).toMatchObject({
    selector: metadata.labels,
    ports: [{ port: PORT }],
  });
  expect(find("ConfigMap").data["haproxy.cfg"].split("listen probes\n")[0]).toBe(CONFIG);
  expect(spec.volumes).toEqual([{ name: "config", configMap: find("ConfigMap").metadata }]);
  expect(spec.containers[0].volumeMounts).toEqual([{ name: "config", mountPath: FOLDER }]);
  expect(serversOf(podVariables(spec.containers[0].env, "balancer", SECRETS))).toEqual(
    kubernetesMembers(SECRETS).map((member) => {
      // The Service has the name of the pod, and an address that outlives the pod.
      const pod = member.host.split(".")[0]!;
      expect(objects.find(({ metadata }) => metadata.name === pod).spec).toEqual({
        publishNotReadyAddresses: true,
        selector: { "statefulset.kubernetes.io/pod-name": pod },
        ports: [
          { name: "peers", port: 8101 },
          { name: "redis", port: member.clientPort },
          { name: "stats", port: 22222 },
        ],
      });
      return addressOf({ ...member, host: `${pod}.shop.svc.cluster.local` });
    }),
  );
});

const MEMBER_WEB_PORT = Number(/:(\d+)" track/.exec(CONFIG)![1]);

it.for(["compose.yaml", "kubernetes.yaml"])("%s has no web port by default", (name) => {
  const objects = parseAllDocuments(readDeployFile(name)).map((each) => each.toJS());
  expect(JSON.stringify(objects.filter(({ kind }) => kind !== "ConfigMap"))).not.toMatch(/web/i);
});

it("compose.web.yaml publishes only HAProxy's web port, and leaves the password required", () => {
  const { balancer, ...members } = parse(readDeployFile("compose.web.yaml")).services;
  expect(balancer).toEqual({ environment: { WEB_BIND: ":8180" }, ports: ["127.0.0.1:8180:8180"] });
  expect(Object.keys(members)).toEqual(composeMembers(SECRETS).map(({ host }) => host));
  const environment = {
    RINGLET_WEB_LISTEN: `0.0.0.0:${MEMBER_WEB_PORT}`,
    RINGLET_WEB_ORIGINS: expect.stringMatching(/:-\}$/),
  };
  for (const member of Object.values(members)) expect(member).toEqual({ environment });
  expect(readDeployFile("compose.yaml")).toMatch(/RINGLET_REQUIREPASS: \$\{\w+:\?/);
});

it("the web lines of kubernetes.yaml lead from the Service to members with a password", () => {
  const objects = parseAllDocuments(readWithWeb("kubernetes.yaml")).map((each) => each.toJS());
  const specOf = (kind: string, name: string) =>
    objects.find((one) => one.kind === kind && one.metadata.name === name).spec;
  const [haproxy] = specOf("Deployment", "ringlet-balancer").template.spec.containers;
  expect(specOf("Service", "ringlet-balancer").ports).toContainEqual({ name: "web", port: 8180 });
  expect(podVariables(haproxy.env, "balancer", SECRETS).WEB_BIND).toBe(":8180");
  for (const { host, env } of kubernetesMembers(SECRETS, readWithWeb)) {
    const { ports } = specOf("Service", host.split(".")[0]!);
    expect(ports).toContainEqual({ name: "web", port: MEMBER_WEB_PORT });
    expect(env).toMatchObject({
      RINGLET_WEB_LISTEN: `0.0.0.0:${MEMBER_WEB_PORT}`,
      RINGLET_REQUIREPASS: SECRETS.password,
    });
  }
});

it("haproxy.cfg lets connections be idle for weeks", () => {
  expect(CONFIG.match(/timeout (client|server|tunnel) .*/g)).toEqual([
    "timeout client 24d",
    "timeout server 24d",
  ]);
});

it("haproxy.cfg sends keepalive probes as Redis does with its default of 300 s", () => {
  expect(CONFIG).toContain("option tcpka");
  for (const side of ["cli", "srv"]) {
    const times = [...CONFIG.matchAll(new RegExp(`${side}tcpka-(.*)`, "g"))].map(([, all]) => all);
    expect(times).toEqual(["idle 300s", "intvl 100s", "cnt 3"]);
  }
});

it("the manual recommends the client options that the tests use", () => {
  const [javaScript, python] = blocksOf("docs/cluster/clients.md", "Client options");
  const url = "redis://host";
  const calls: unknown[][] = [];
  function record(...args: unknown[]) {
    calls.push(args);
  }
  const names = { Redis: record, createClient: record, Queue: record };
  runInNewContext(javaScript!.text, { url, ...names });
  const text = (value: unknown) =>
    JSON.stringify(value, (_, one) => (typeof one === "function" ? `returns ${one()}` : one));
  expect(calls.map(text)).toEqual(
    [
      [url, IOREDIS.plain],
      [{ url, ...NODE_REDIS.plain }],
      ["emails", { connection: { url, ...BULLMQ } }],
    ].map(text),
  );
  const { backoff, retries } = REDIS_PY.plain.retry;
  expect(python!.text.replace(/\s+/g, " ")).toContain(
    `from_url(url, retry=Retry(ConstantBackoff(${backoff}), ${retries}), retry_on_error=[redis.ConnectionError, redis.TimeoutError, OSError])`,
  );
});
