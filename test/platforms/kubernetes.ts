// Starts the machine's Kubernetes, and does to a deployment what a cluster's operator would.
import { afterEach, beforeAll, expect } from "vitest";
import type { Load } from "./load.ts";
import { guide, outputOf, report, run } from "./machine.ts";

/** Kubernetes would try to pull an image with the tag "latest". */
export const [IMAGE, TAG] = ["ringlet", "test"];

/** Runs Kubernetes for the tests of a file, and empties the default namespace after each of them. */
export function useKubernetes(): void {
  beforeAll(async () => {
    const [build] = guide("Docker")[0]!.split("\n");
    await run(`kubernetes start
      ${build}
      docker tag ringlet ${IMAGE}:${TAG}
      kubernetes load ${IMAGE}:${TAG}`);
    return () => run("kubernetes stop");
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") {
      console.log(
        await outputOf(`kubectl get pods,events --output wide
          for pod in $(kubectl get pods --output name); do kubectl logs --prefix --tail 40 $pod; done`),
      );
    }
    await run(`kubectl delete --all statefulsets,deployments,poddisruptionbudgets
      kubectl delete --all pods --grace-period 1
      kubectl delete --all persistentvolumeclaims,secrets,configmaps
      kubectl delete services --field-selector metadata.name!=kubernetes`);
  });
}

export const field = (object: string, path: string) =>
  run(`kubectl get ${object} --output 'jsonpath={${path}}'`);

export const secretValue = async (secret: string, key: string) =>
  atob(await field(`secret/${secret}`, `.data.${key}`));

/** Returns the address of a Service. The tests do not use the cluster's DNS. */
export const addressOf = async (service: string) =>
  `${await field(`service/${service}`, ".spec.clusterIP")}:${await field(`service/${service}`, ".spec.ports[0].port")}`;

export const status = (pod = "ringlet-0") => outputOf(`kubectl exec ${pod} -- ringlet status`);

export const healthyWith = (members: number) =>
  expect.poll(status).toMatch(new RegExp(`^Healthy.*\\b${members} members`));

/** Returns all pods. A pod that is being deleted counts as not ready. */
async function pods(): Promise<{ name: string; uid: string; isReady: boolean }[]> {
  const { items } = JSON.parse(await run("kubectl get pods --output json"));
  return items.map(({ metadata, status }) => ({
    name: metadata.name,
    uid: metadata.uid,
    isReady:
      metadata.deletionTimestamp === undefined &&
      status.conditions?.some(({ type, status }) => type === "Ready" && status === "True"),
  }));
}

/** Runs an operation, and waits until ready pods have replaced all pods whose names match. */
async function replacing(names: RegExp, operation: (names: string[]) => Promise<unknown>) {
  const matching = async () => (await pods()).filter(({ name }) => names.test(name));
  const old = await matching();
  expect(old).not.toEqual([]);
  await operation(old.map(({ name }) => name));
  const areNew = async () =>
    (await matching()).map(({ uid, isReady }) => isReady && !old.some((pod) => pod.uid === uid));
  await expect.poll(areNew, { timeout: 300_000, interval: 500 }).toEqual(old.map(() => true));
}

const MEMBERS = /^ringlet-\d+$/;

/** Deletes each member's pod in turn, and reports how soon its successor is ready. */
export async function replaceEachMember(load: Load, of: string): Promise<void> {
  await load.servedThrough(`the replacement of each pod of ${of}`, async () => {
    for (const { name } of (await pods()).filter(({ name }) => MEMBERS.test(name))) {
      const start = performance.now();
      await run(`kubectl delete pod ${name}
        until kubectl get pod ${name}; do sleep 0.1; done
        kubectl wait --for condition=Ready --timeout 120s pod/${name}`);
      report(`from the deletion of ${name} of ${of} until it is ready`, performance.now() - start);
    }
  });
}

/** Runs a command that changes the members' pods, and waits until all have been replaced. */
export const rollOut = (load: Load, of: string, command: string) =>
  load.servedThrough(`a rollout of ${of}`, () => replacing(MEMBERS, () => run(command)));

/** Evicts all pods, each as soon as its disruption budget allows. */
export const evictAll = () => replacing(/./, (names) => Promise.all(names.map(evict)));

/** `kubectl drain` would do the same, but would first close the only node to new pods. */
export const drain = (load: Load, of: string) => load.servedThrough(`a drain of ${of}`, evictAll);

async function evict(name: string): Promise<void> {
  const eviction = JSON.stringify({
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { name },
  });
  const path = `/api/v1/namespaces/default/pods/${name}/eviction`;
  const request = () => outputOf(`echo '${eviction}' | kubectl create --raw ${path} --filename -`);
  await expect.poll(request, { timeout: 300_000, interval: 500 }).toContain('"Success"');
}

/** Deletes all members' pods at once. */
export const restartAllMembers = (load: Load, of: string) =>
  load.survives(`the deletion of all members of ${of}`, () =>
    replacing(MEMBERS, (names) => run(`kubectl delete pod ${names.join(" ")}`)),
  );
