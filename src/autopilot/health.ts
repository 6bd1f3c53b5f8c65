/** The health of the cluster as an instance reports it. A standby asks an owner. */
import { messageOf } from "../base/errors.ts";
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import { encodeMessage } from "../cluster/membership/messages.ts";
import { unknownTolerance } from "../cluster/report/tolerance.ts";
import { type ClusterHealth, summarized } from "../health/status.ts";
import { parseObject } from "../link/host-frame.ts";
import { type InstanceLinks, sendMessage } from "./instance-links.ts";
import type { InstanceState, Owner } from "./parts.ts";

export interface InstanceHealth extends ClusterHealth {
  /** The number of instances that can replace an owner. They add no failure tolerance until then. */
  readonly standbys: number;
}

interface Instance {
  readonly links: InstanceLinks;
  readonly state: InstanceState;
  readonly owner: Owner | undefined;
  readonly owners: readonly HostPort[];
}

const PURPOSE = "health";

export function serveHealth(instance: Instance): void {
  answerHealth(instance.links, () => instance.owner && healthAt(instance.owner));
}

/** Answers each session with one message, and closes it. Only an owner has a result of `read`. */
export function answerHealth(links: InstanceLinks, read: () => InstanceHealth | undefined): void {
  links.serve(PURPOSE, (session) => {
    const health = read();
    if (health !== undefined) sendMessage(session, encodeMessage(health));
    session.close(health === undefined ? "it is no longer an owner" : "done");
    return { received() {}, closed() {} };
  });
}

/** Never rejects. The status is "unknown" if no owner answers. */
export async function readHealth(instance: Instance): Promise<InstanceHealth> {
  const found = await healthOrReason(instance);
  return typeof found === "string" ? unknownHealth(found) : found;
}

export const unknownHealth = (reason: string): InstanceHealth => ({
  ...summarized(["Unknown", reason], unknownTolerance(reason)),
  standbys: 0,
});

/** Resolves to an owner's report, or to the reason why no owner has answered. */
export async function healthOrReason(instance: Instance): Promise<InstanceHealth | string> {
  if (instance.owner !== undefined) return healthAt(instance.owner);
  let reason = instance.state.reason ?? "no owner accepts clients";
  for (const address of instance.owners) {
    try {
      return await askHealth(instance.links, address);
    } catch (error) {
      reason = `the owner ${formatHostPort(address)} did not answer (${messageOf(error)})`;
    }
  }
  return reason;
}

const healthAt = ({ served }: Owner): InstanceHealth => ({
  ...served.clusterHealth!(),
  standbys: served.ring!.autopilot?.standbys.length ?? 0,
});

export function askHealth(links: InstanceLinks, address: HostPort): Promise<InstanceHealth> {
  return new Promise((resolve, reject) => {
    const received = (body: Uint8Array) => {
      const health: unknown = parseObject(body);
      if (health !== undefined) resolve(health as InstanceHealth);
    };
    const closed = (reason: string) => reject(new Error(reason));
    links.dial(address, PURPOSE, () => ({ received, closed })).catch(reject);
  });
}
