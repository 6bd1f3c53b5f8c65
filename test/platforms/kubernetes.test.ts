// Follows the manual's sections on Kubernetes, with deploy/kubernetes.yaml and deploy/app/.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import {
  addressOf,
  drain,
  evictAll,
  healthyWith,
  IMAGE,
  replaceEachMember,
  restartAllMembers,
  rollOut,
  secretValue,
  status,
  TAG,
  useKubernetes,
} from "./kubernetes.ts";
import { Load } from "./load.ts";
import { edited, guide, run, write } from "./machine.ts";

useKubernetes();

/** Applies the manifest with further edits, and starts its clients. */
async function apply(...edits: [string, string][]): Promise<Load> {
  const manifest = await run("cat deploy/kubernetes.yaml");
  await write(
    "/tmp/kubernetes.yaml",
    edited(manifest, ["registry.example/ringlet", `${IMAGE}:${TAG}`], ...edits),
  );
  await run(edited(guide("Kubernetes")[0]!, ["deploy/kubernetes.yaml", "/tmp/kubernetes.yaml"]));
  await run("kubectl rollout status deployment/ringlet-balancer --timeout 120s");
  const password = await secretValue("ringlet", "password");
  return await Load.start(`redis://:${password}@${await addressOf("ringlet-balancer")}`);
}

/** Returns the manifest with a fourth member, for which it repeats every part of the third. */
function withFourthMember(manifest: string): string {
  const [service] = manifest.split("---\n").filter((part) => part.includes("pod-name: ringlet-2"));
  const fourth = (text: string) =>
    text.replaceAll("ringlet-2", "ringlet-3").replace(/(?<=member)3/gi, "4");
  const grown = edited(
    manifest,
    ["replicas: 3", "replicas: 4"],
    ["ringlet-2.ringlet-peers", "ringlet-2.ringlet-peers,ringlet-3.ringlet-peers"],
  ).replace(/^.*(name: MEMBER3|server member3).*/gm, (line) => `${line}\n${fourth(line)}`);
  return `${grown}\n---\n${fourth(service!)}`;
}

it("serves a ring through replaced pods, a drain and a restart of all members", async () => {
  const of = "the manifest's ring";
  const load = await apply(
    ["# - { name: RINGLET_STRICT", "- { name: RINGLET_STRICT"],
    ["# - { name: RINGLET_HASH", "- { name: RINGLET_HASH"],
  );
  await replaceEachMember(load, of);
  await drain(load, of);
  await restartAllMembers(load, of);
  await expect.poll(status).toMatch(/^Healthy/);
});

it("serves a strict cluster through replaced pods, a rollout, a drain, a lost volume and growth", async () => {
  const of = "the manifest's strict cluster";
  const load = await apply(
    // The guide allows this for plain clients, and it makes the rollout harder.
    ["minReadySeconds: 35", ""],
  );
  await replaceEachMember(load, of);
  await rollOut(load, of, "kubectl rollout restart statefulset/ringlet");
  await drain(load, of);
  await load.servedThrough(`the loss of a volume of ${of}`, async () => {
    await run("kubectl delete pvc/data-ringlet-1 pod/ringlet-1");
    await expect.poll(() => status("ringlet-1")).toMatch(/^Healthy.*strict cluster/);
  });
  await load.servedThrough(`the growth of ${of}`, async () => {
    await write("/tmp/kubernetes.yaml", withFourthMember(await run("cat /tmp/kubernetes.yaml")));
    await run(`kubectl apply --filename /tmp/kubernetes.yaml
      kubectl rollout status --timeout 300s statefulset/ringlet deployment/ringlet-balancer`);
    await healthyWith(4);
  });
});

it("keeps a session of the example application through the eviction of all its pods", async () => {
  await run(`cp ringlet-*.tgz deploy/app
    docker build --tag ringlet-app:${TAG} deploy/app
    kubernetes load ringlet-app:${TAG}
    sed -i 's|registry.example/ringlet-app|ringlet-app:${TAG}|' deploy/app/kubernetes.yaml
    ${guide("Kubernetes", "cluster/autopilot.md")[0]}`);
  const url = `http://${await addressOf("app")}/`;
  const first = await fetch(url, { headers: { connection: "close" } });
  const headers = { connection: "close", cookie: first.headers.get("set-cookie")!.split(";")[0]! };
  let isEvicting = true;
  const visit = async () => {
    for (let visits = 2; isEvicting; visits++) {
      expect(await (await fetch(url, { headers })).json()).toEqual({ visits });
      await sleep(50);
    }
  };
  const evict = () =>
    evictAll().finally(() => {
      isEvicting = false;
    });
  await Promise.all([visit(), evict()]);
});
