/**
 * Checks the failure tolerance that `ringlet status` reports. Once the numbers have settled, the
 * checker stops that many members, and demands what docs/operations/monitoring.md promises. It
 * takes only the numbers from the cluster, and computes no quorum itself.
 */
import { isError } from "../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { request, sleep } from "../offline/scene.ts";
import { demand, hostsOf, LOOK_MS, RECOVERY_MS, type Scene, Violation } from "./scene.ts";

/** The numbers have settled when no member has changed them for this long, in ms. */
const SETTLED_MS = 2500;
/** The time for the survivors to notice the failures and elect leaders, in ms. */
const FAILOVER_MS = 5000;
/** The writes that each survivor must accept, which spread over the replica sets and shards. */
const PROBES = 8;

/**
 * Throws a Violation unless the survivors serve writes, reads and a change of users. An `impaired`
 * member may refuse its own clients. The stopped members start again afterwards.
 */
export async function checkAvailability(scene: Scene, impaired?: SimNode): Promise<void> {
  const { cluster, ledger, random } = scene;
  const count = await settledTolerance(scene, "availability");
  if (count < 0) return;
  const victims = victimsOf(scene, count, impaired);
  scene.note(`availability was tested with ${count} stopped`, victims);
  const how = random.pick(["process", "power"] as const);
  // The promise does not cover several members that lose unsynced writes.
  for (const node of victims) node.crash(node.forgets(how) ? "process" : how);
  const survivors = cluster.nodes.filter((node) => node.isRunning && node !== impaired);
  const promise = `status promised availability without ${count} members (${hostsOf(victims)})`;
  // A full leader of a shard also refuses forwarded writes, so status must not promise any loss.
  const isForwardedRefusal = (failure: string) =>
    count === 0 && cluster.facts.settings.strictShards === true && failure.includes(" with OOM ");
  const whyNot = async () => {
    const failures = await Promise.all([
      ...survivors.map((node) => ledger.write(node, PROBES)),
      ...survivors.map((node) => ledger.readSome(node, PROBES)),
      changeUsers(scene, survivors[0]!),
    ]);
    const failure = failures.find((one) => one !== undefined && !isForwardedRefusal(one));
    return failure && `${promise}, but ${failure}`;
  };
  await demand(scene, "tolerance", whyNot, FAILOVER_MS);
  for (const node of victims) node.start();
}

/**
 * Replaces as many members with empty ones as the data is said to survive. The ledger then shows
 * whether an acknowledged write is gone.
 */
export async function checkData(scene: Scene, impaired?: SimNode): Promise<void> {
  const count = await settledTolerance(scene, "data");
  if (count <= 0) return;
  const victims = victimsOf(scene, count, impaired);
  scene.note(`data was tested with ${count} erased`, victims);
  for (const node of victims) {
    node.crash("power");
    node.empty();
  }
  await sleep(scene.world, scene.random.between(0, 1000));
  for (const node of victims) node.start();
}

/** Returns the highest number that any member reports, or -1 if none makes a promise. */
async function settledTolerance(scene: Scene, of: "availability" | "data"): Promise<number> {
  const { world, cluster } = scene;
  const endMs = world.nowMs + RECOVERY_MS;
  let numbers: number[] = [];
  for (let sinceMs = world.nowMs; world.nowMs - sinceMs < SETTLED_MS;) {
    await sleep(world, LOOK_MS);
    const before = numbers;
    numbers = cluster.nodes.map((node) => scene.statusAt(node)?.[of].members ?? -1);
    if (String(numbers) === String(before)) continue;
    sinceMs = world.nowMs;
    if (sinceMs > endMs) {
      throw new Violation("tolerance", `status does not settle: ${before}, and then ${numbers}`);
    }
  }
  return Math.max(...numbers);
}

/** The loss of the impaired member would be the easy case, so that member is chosen last. */
function victimsOf({ cluster, random }: Scene, count: number, impaired?: SimNode): SimNode[] {
  const sound = random.shuffled(cluster.nodes.filter((node) => node !== impaired));
  return sound.concat(impaired ?? []).slice(0, count);
}

async function changeUsers(scene: Scene, node: SimNode): Promise<string | undefined> {
  const user = `user${Math.round(scene.world.nowMs)}`;
  const [reply] = (await request(scene, node, [["ACL", "SETUSER", user]])) ?? [];
  if (reply === "OK") return undefined;
  return `${node.host} answers ACL SETUSER with ${isError(reply) ? reply.error : "nothing"}`;
}
