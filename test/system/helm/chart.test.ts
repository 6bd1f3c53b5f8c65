// The objects that the Helm chart renders, and the upgrades that it refuses.
import { expect, it } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { RINGLET_VERSION } from "../../../src/base/version.ts";
import { type DeployedMember, readDeployFile, readWithWeb } from "../helpers/deploy-files.ts";
import { chartMembers, find, type Objects, refusal, render, uninstalled } from "./chart.ts";
import { CHART, parentOf } from "./chart-folders.ts";

const SECRETS = { password: "password", cluster: "secret" };
const WEB_SERVICE_PORT = { name: "web", port: 8180, targetPort: "web" };

/** Returns the security contexts of the members' pods and of the balancer's. */
const securityContexts = (objects: Objects) =>
  [find(objects, "StatefulSet"), find(objects, "Deployment", "ringlet-balancer")].map(
    ({ spec }) => spec.template.spec.securityContext,
  );

const configOf = (all: Objects): string =>
  find(all, "ConfigMap", "ringlet-balancer").data["haproxy.cfg"];

/** Returns the configuration in kubernetes.yaml, with the variables of its pods filled in. */
const expandedConfigOf = (manifest: Objects) =>
  configOf(manifest)
    .replace(/ *presetenv.*\n/g, "")
    .replace(/\$\{MEMBER(\d)\}/g, (_, n) => `ringlet-${n - 1}.shop.svc.cluster.local`);

it("has the version of the package", () => {
  const { version, appVersion } = parse(readDeployFile("helm/ringlet/Chart.yaml"));
  expect([version, appVersion]).toEqual([RINGLET_VERSION, RINGLET_VERSION]);
});

it("installs three strict members behind the HAProxy of kubernetes.yaml", async (context) => {
  const objects = await render(context);
  const members = chartMembers(objects, SECRETS);
  expect(members).toHaveLength(3);
  expect(members[2]!.env).toMatchObject({
    RINGLET_STRICT: "all",
    RINGLET_PEERS: "ringlet-0,ringlet-1,ringlet-2",
    RINGLET_REQUIREPASS: SECRETS.password,
    RINGLET_CLUSTER_SECRET: SECRETS.cluster,
  });

  const manifest = parseAllDocuments(readDeployFile("kubernetes.yaml")).map((each) => each.toJS());
  expect(configOf(objects)).toBe(expandedConfigOf(manifest).replace(/\.if .*\.endif\n/s, ""));
  expect(JSON.stringify(objects.filter(({ kind }) => kind !== "Secret"))).not.toMatch(/web/i);
  const podOf = (all: Objects) => find(all, "Deployment", "ringlet-balancer").spec.template;
  const { env: _, ...haproxy } = podOf(manifest).spec.containers[0];
  expect(podOf(objects).spec.containers).toEqual([haproxy]);
  expect(find(objects, "Service").spec.selector).toEqual(podOf(objects).metadata.labels);
  expect(securityContexts(objects)).toMatchObject(securityContexts(manifest));
  for (const all of [objects, manifest]) {
    expect(find(all, "StatefulSet").spec.volumeClaimTemplates).toMatchObject([
      { apiVersion: "v1", kind: "PersistentVolumeClaim" },
    ]);
  }
});

it("adds the web port of kubernetes.yaml to a release, which keeps its names and its data", async (context) => {
  const before = await render(context);
  const objects = await render(context, { web: true }, before);
  const identity = (all: Objects) =>
    all.map(({ kind, metadata, spec, data }) => [
      metadata,
      spec?.selector,
      spec?.volumeClaimTemplates,
      kind === "Secret" && data,
    ]);
  expect(identity(objects)).toEqual(identity(before));

  const manifest = parseAllDocuments(readWithWeb("kubernetes.yaml")).map((each) => each.toJS());
  expect(configOf(objects)).toBe(
    expandedConfigOf(manifest)
      .replace(/^\.(if|endif).*\n/gm, "")
      .replace(/"\$\{WEB_BIND\}"/, ":8180"),
  );
  const portsOf = (all: Objects) =>
    find(all, "Deployment", "ringlet-balancer").spec.template.spec.containers[0].ports;
  expect(portsOf(objects)).toEqual(portsOf(manifest));
  expect(find(objects, "Service").spec.ports).toContainEqual(WEB_SERVICE_PORT);
  for (const { host, env } of chartMembers(objects, SECRETS)) {
    expect(find(objects, "Service", host).spec.ports).toContainEqual({ name: "web", port: 8104 });
    expect(env).toMatchObject({
      RINGLET_WEB_LISTEN: "0.0.0.0:8104",
      RINGLET_REQUIREPASS: SECRETS.password,
    });
  }
});

it("offers the web port of a standalone node that has tickets in place of a password", async (context) => {
  const env = { "env.RINGLET_REQUIREPASS": "", "env.RINGLET_TICKET_KEYS": "/tls/tickets" };
  const objects = await render(context, { mode: "standalone", web: true, ...env });
  expect(find(objects, "Service").spec.ports).toContainEqual(WEB_SERVICE_PORT);
  const [{ ports }] = find(objects, "StatefulSet").spec.template.spec.containers;
  expect(ports).toContainEqual({ name: "web", containerPort: 8104 });
});

it("passes the mode of a ring, which could not be founded with five members otherwise", async (context) => {
  const [member] = chartMembers(await render(context, { mode: "ring", members: 5 }), SECRETS);
  expect(member!.env.RINGLET_STRICT).toBe("no");
  expect(member!.args.join(" ")).toContain("--hash slot");
});

it("stays one server if the user sets the kind of server", async (context) => {
  const objects = await render(context, { "env.RINGLET_ANSWER_AS": "sentinel" });
  expect(chartMembers(objects, SECRETS)[0]!.env).toMatchObject({
    RINGLET_ANSWER_AS: "sentinel",
    RINGLET_ONE_SERVER: "yes",
  });
});

it("grows with one value, which restarts HAProxy and no member", async (context) => {
  const three = await render(context);
  const five = await render(context, { members: 5 }, three);
  expect(chartMembers(five, SECRETS)[4]!.env.RINGLET_PEERS).toMatch(/,ringlet-3,ringlet-4$/);
  expect(find(five, "Service", "ringlet-4").spec.publishNotReadyAddresses).toBe(true);
  const config = find(five, "ConfigMap", "ringlet-balancer").data["haproxy.cfg"];
  expect(config.match(/server member5 "ringlet-4\./g)).toHaveLength(3);
  const podOf = (all: Objects, kind: string, name?: string) => find(all, kind, name).spec.template;
  expect(podOf(five, "StatefulSet")).toEqual(podOf(three, "StatefulSet"));
  expect(podOf(five, "Deployment", "ringlet-balancer")).not.toEqual(
    podOf(three, "Deployment", "ringlet-balancer"),
  );
});

it("generates secrets, and reuses them after an uninstall", async (context) => {
  const [first, other] = await Promise.all([render(context), render(context)]);
  const { data } = find(first, "Secret");
  expect(new Set([data, find(other, "Secret").data].flatMap(Object.values)).size).toBe(4);
  expect(find(await render(context, {}, uninstalled(first)), "Secret").data).toEqual(data);
});

it("refuses another mode, also after an uninstall", async (context) => {
  const strict = await render(context);
  expect(await refusal(context, { mode: "standalone" }, strict)).toMatch(
    /have the mode strict.*Install a second release with mode=standalone/,
  );
  expect(await refusal(context, { mode: "standalone" }, uninstalled(strict))).toMatch(
    /have the mode strict.*--set mode=strict.*\n *kubectl delete pvc .*instance=ringlet/,
  );
});

it("needs a confirmation for fewer members, which holds only once", async (context) => {
  const five = await render(context, { members: 5 });
  const steps = /ringlet leave ringlet-4:8101.*\n.*ringlet leave ringlet-3:8101.*\n.*RemovalTo=3/;
  await expect(render(context, {}, five)).rejects.toThrow(steps);
  // After an uninstall, there are no pods in which the members could leave.
  expect(await refusal(context, { confirmRemovalTo: 4 }, uninstalled(five))).toMatch(
    /Install with --set members=5 --set confirmRemovalTo=0\..*\n.*pvc .* data-ringlet-3 data-ringlet-4\n/,
  );
  const three = await render(context, { confirmRemovalTo: 3 }, five);
  expect(find(three, "StatefulSet").spec.replicas).toBe(3);
  await expect(render(context, { members: 5, confirmRemovalTo: 3 }, three)).rejects.toThrow(
    "Set it to 0",
  );
});

it("runs a standalone node with TLS, metrics, a given Secret and the user's settings", async (context) => {
  const objects = await render(context, {
    mode: "standalone",
    existingSecret: "mine",
    "image.tag": "20270104",
    "tls.existingSecret": "certificate",
    "tls.authClients": true,
    "prometheus.enabled": true,
    "resources.limits.memory": "1Gi",
    "env.RINGLET_MAXMEMORY": 100_000_000,
    "env.RINGLET_TLS_AUTH_CLIENTS": "optional",
  });
  expect(objects.map(({ kind }) => kind).sort()).toEqual(["PodMonitor", "Service", "StatefulSet"]);
  const { metadata, spec } = find(objects, "StatefulSet").spec.template;
  expect(find(objects, "Service").spec.selector).toEqual(metadata.labels);
  expect(find(objects, "PodMonitor").spec.selector.matchLabels).toEqual(metadata.labels);
  expect(spec.volumes).toContainEqual({ name: "tls", secret: { secretName: "certificate" } });
  expect(spec.containers[0].image).toBe("ringlet:20270104");
  expect(spec.containers[0].resources.limits).toEqual({ memory: "1Gi" });
  expect(JSON.stringify(spec)).toContain('{"key":"password","name":"mine"}');
  expect(chartMembers(objects, SECRETS).map(({ env }) => env)).toMatchObject([
    {
      RINGLET_MAXMEMORY: "100000000",
      RINGLET_TLS_CA_CERT_FILE: "/tls/ca.crt",
      RINGLET_TLS_AUTH_CLIENTS: "optional",
    },
  ]);
});

it("lets the user change and remove the IDs of the pods", async (context) => {
  const objects = await render(context, {
    "podSecurityContext.runAsUser": 1234,
    "podSecurityContext.fsGroup": null,
    "balancer.podSecurityContext.runAsUser": null,
  });
  const restricted = { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } };
  expect(securityContexts(objects)).toEqual([
    { ...restricted, runAsUser: 1234, fsGroupChangePolicy: "OnRootMismatch" },
    restricted,
  ]);
});

it("leaves the IDs to OpenShift, also as a dependency", async (context) => {
  const release = { name: "ringlet", chart: parentOf(CHART, "cache") };
  const objects = await render(context, { "cache.openshift": true }, undefined, release);
  const restricted = { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } };
  expect(securityContexts(objects)).toEqual([
    { ...restricted, fsGroupChangePolicy: "OnRootMismatch" },
    restricted,
  ]);
});

it("names the values of a dependency in its advice", async (context) => {
  const release = { name: "ringlet", chart: parentOf(CHART, "cache") };
  const five = await render(context, { "cache.members": 5 }, undefined, release);
  expect(await refusal(context, {}, five, release)).toContain("--set cache.confirmRemovalTo=3");
});

it("opens every port on IPv6 too", async (context) => {
  const objects = await render(context, { ipv6: true, web: true });
  const [{ args, env }] = chartMembers(objects, SECRETS) as [DeployedMember];
  expect(args).toContain("[::]:8101");
  expect(env).toMatchObject({ RINGLET_BIND: "0.0.0.0 ::", RINGLET_STATS_LISTEN: "[::]:22222" });
  expect(env.RINGLET_WEB_LISTEN).toBe("[::]:8104");
  const config = find(objects, "ConfigMap", "ringlet-balancer").data["haproxy.cfg"];
  expect(config.match(/bind .*/g)).toEqual([
    "bind :::8100 v4v6",
    "bind :::8180 v4v6",
    "bind :::8404 v4v6",
  ]);
});

it("names each value that has a wrong type or form", async (context) => {
  const values = {
    "prometheus.enabled": "false",
    "prometheus.labels.scrape": true,
    "tls.authClients": "false",
    "balancer.replicas": "two",
    "image.pullPolicy": "always",
    "storage.size": "10GB",
    "resources.limits.memory": "1GB",
    "nodeSelector.ssd": true,
    "podAnnotations.build": 20270104,
  };
  const message = await refusal(context, values);
  // Helm's versions separate the parts of a name with dots or slashes.
  for (const name of Object.keys(values)) expect(message).toMatch(new RegExp(name));
});

it.for([
  [{ "image.tag": 20270104 }, "Quote it"],
  [{ replicas: 5 }, "replicas"],
  [{ fullnameOverride: "1st" }, "must begin with a letter"],
  [{ members: 2 }, "at least 3 members"],
  [{ "env.RINGLET_STRICT": 0 }, "env cannot set RINGLET_STRICT"],
  [{ "tls.authClients": true }, "set tls.existingSecret"],
  [{ web: true, "env.RINGLET_REQUIREPASS": "" }, "needs a password or tickets"],
  [{ web: true, "env.RINGLET_REQUIREPASS": null }, "needs a password or tickets"],
  [{ web: true, "env.RINGLET_PROTECTED_MODE": false }, "needs protected mode"],
  [{ web: true, "env.RINGLET_WEB_LISTEN": "0.0.0.0:80" }, "Remove env.RINGLET_WEB_LISTEN"],
] as const)("refuses the values %j", async ([values, message], context) => {
  expect(await refusal(context, values)).toContain(message);
});
