/**
 * Runs the membership of a Durable Object. The object founds or joins a ring with the same code as
 * a server, resumes from its stored membership, and stops when it has left.
 */
import { messageOf, RingletError } from "../../base/errors.ts";
import { Settings } from "../../base/settings/settings.ts";
import { keepTopology, markProvisional } from "../../cluster/membership/persisted.ts";
import { DEFAULT_CLUSTER_NAME } from "../../cluster/placement/cluster-options.ts";
import { createRingCodec } from "../../codec/ring-codec.ts";
import module from "../../codec.wasm";
import { memberDoors } from "../../doors/member-doors.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { requireMeansToEncrypt } from "../../node-lifecycle/encryption-rule.ts";
import { type ClusterParts, membership } from "../../node-lifecycle/membership.ts";
import { meetCluster } from "../../node-lifecycle/start/meet-cluster.ts";
import type { PendingFounding } from "../../node-lifecycle/start/meet-parts.ts";
import type { Persistence } from "../../store/persistence.ts";
import { wrapStreams } from "../../transport/forwarding-stream.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { Transport } from "../../transport/transport.ts";
import { nodeLinkCrypto } from "../node/cluster/link-crypto.ts";
import { visibleLog } from "./ineffective-settings.ts";
import type { MemberParts, MemberStart, Stopped } from "./member-parts.ts";
import { ringOptions } from "./ring-options.ts";

export interface ObjectMember extends Pick<ClusterParts, "options" | "capabilities"> {
  readonly transport: Transport & { accept(stream: ByteStream): void };
  /** Called when the object has left its ring and closed its node, before it can start again. */
  readonly onLeft?: () => void | Promise<void>;
}

/** How long requests wait for a ring in `peers` that cannot admit a member yet, in ms. */
const JOIN_MS = 30_000;

/** The ring finds out from the settings whether clients must authenticate. An object reads no file. */
const TICKET_SETTINGS = { ticketKeysFile: "(the option ticketKeys)" };

/** Returns the parts with which start() runs a member. They are valid for one start. */
export function memberParts({ onLeft, ...member }: ObjectMember): MemberParts {
  const parts = { ...member, codec: createRingCodec(module), crypto: nodeLinkCrypto };
  const audiences = [member.options.name ?? DEFAULT_CLUSTER_NAME];
  return {
    audiences,
    codec: parts.codec,
    // The timers of an object pause while it sleeps, and its clients have no other address.
    doors: { ...memberDoors, watchMember: undefined },
    accept: (stream) => member.transport.accept(stream),
    async meet(start) {
      const { cluster, defaults, founding } = await meet(parts, start);
      const transport = wrapStreams(member.transport, (stream) => start.storage.guard(stream));
      const document = cluster.persisted.topology?.document;
      if (document !== undefined) audiences[0] = document.cluster;
      return {
        cluster: membership({ ...cluster, transport, hasManagedClock: true }),
        defaults: { ...defaults, ...(start.hasTickets && TICKET_SETTINGS) },
        follow: (served, stopped) =>
          void follow(served, { persistence: start.persistence, founding, onLeft }, stopped),
      };
    },
  };
}

async function meet(parts: ClusterParts, start: MemberStart) {
  const { security, secret = security?.key.secret } = parts.options;
  requireMeansToEncrypt(new Settings(start.given, {}, start.runtime.advice), secret, parts.crypto);
  const log = visibleLog(start.log);
  const { options, isSeparate } = await ringOptions(parts.options, start, (text) => log.warn(text));
  const timeout = new AbortController();
  const timer = start.runtime.after(JOIN_MS, () =>
    timeout.abort(
      new RingletError(
        "CANNOT_JOIN",
        `nothing was run: the ring has not admitted this object within ${JOIN_MS / 1000} s. Start the members that are down. The next request tries again`,
      ),
    ),
  );
  let founding: PendingFounding | undefined;
  const onFounding = (pending: PendingFounding) => {
    founding = pending;
  };
  try {
    const { persisted, defaults } = await meetCluster({
      ...parts,
      ...start,
      options,
      log,
      isObject: true,
      peersStart: { signal: timeout.signal, onFounding },
    });
    await markProvisional(start.persistence, founding !== undefined);
    const cluster = { ...parts, options, persisted: { ...persisted, isSeparate } };
    return { cluster, defaults, founding };
  } finally {
    timer.cancel();
  }
}

interface Following {
  readonly persistence: Persistence;
  readonly founding: PendingFounding | undefined;
  readonly onLeft: ObjectMember["onLeft"];
}

/** Closes the node if it must restart to join a running ring, or when it has left its ring. */
async function follow(served: ServedNode, following: Following, stopped: Stopped): Promise<void> {
  const { persistence, founding, onLeft } = following;
  const ring = served.node.ring!;
  const { keeper } = ring;
  try {
    if ((await founding?.complete(ring)) === "join") {
      await served.close();
      return stopped("restart");
    }
    await new Promise<void>((resolve) => keeper.onLeave(resolve));
    await served.drain();
    await keeper.letGo();
    // The code that has closed the node may already have started the next one.
    if (ring.isClosed) return;
    await served.close();
    const self = ring.topology.self.index;
    await keepTopology(persistence, { document: keeper.document, self, hasLeft: true });
    await onLeft?.();
  } catch (error) {
    visibleLog(served.node.log).error("The member has stopped. The next request starts it again.", {
      reason: messageOf(error),
    });
    await served.close().catch(() => {});
  }
  stopped();
}
