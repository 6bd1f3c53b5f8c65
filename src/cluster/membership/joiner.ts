/** Asks the members of a running cluster to admit this node. */
import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { toHex } from "../../base/hex.ts";
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { LinkHub } from "../../link/hub.ts";
import type { LinkHubOptions } from "../../link/hub-options.ts";
import type { LinkSession } from "../../link/link.ts";
import { LinkRequests } from "../../link/requests.ts";
import { NO_STRICT_OBJECT, oldReleaseRefusal } from "../peers/peer-admission.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import { readDocument } from "./document.ts";
import { REFUSED_FOR_NOW } from "./edits.ts";
import {
  decodeAnswer,
  encodeMessage,
  type GrowthNotes,
  type JoinRequest,
  type TopologyAnswers,
} from "./messages.ts";
import type { PersistedTopology } from "./persisted.ts";
import { type SharedSettings, sharedAmong } from "./shared-settings.ts";
import { MAX_ANSWER_BYTES, VisitorFrames } from "./visitors.ts";

export interface JoinerParts
  extends Pick<
    LinkHubOptions,
    "transport" | "codec" | "crypto" | "secret" | "previousSecret" | "requireEncryption"
  > {
  readonly runtime: Runtime;
  readonly log: Logger;
  /** The name of the cluster. If undefined, the node joins the cluster that it finds. */
  readonly cluster: string | undefined;
  /** The addresses of existing members. Any of them can admit this node. */
  readonly members: readonly HostPort[];
  /** True for a Durable Object. */
  readonly isObject?: boolean | undefined;
  /** If `strict` is undefined, the node takes the strict databases of the cluster. */
  readonly joining: JoinRequest;
}

/** What a node receives when it is admitted. */
export interface Joined {
  readonly topology: PersistedTopology;
  readonly settings: SharedSettings;
  readonly growth?: GrowthNotes | undefined;
}

/** The join fails if no member responds for this many milliseconds. */
const PATIENT_MS = 30_000;
/** The timeout of one join request, in milliseconds. It allows for a vote among the members. */
const ANSWER_MS = 10_000;
const DIAL_MS = 3000;
/** The delay between attempts, in milliseconds. */
const RETRY_MS = 500;

/** Returns the remedy for the code of a failed handshake, if there is one. */
function hintFor(code: string, advice: Advice | undefined): string | undefined {
  if (code === "BROKEN") {
    return `Give ${flagName(advice, "--join")} the address where members reach each other (--dyn-listen)`;
  }
  if (code !== "SECRET_MISSING" && code !== "SECRET_MISMATCH") return undefined;
  return advice?.secretOption
    ? `Set ${advice.secretOption} as on the members`
    : "Set RINGLET_CLUSTER_SECRET or --cluster-secret-file as on the members; in createNode(), set cluster.secret";
}

/**
 * Joins the cluster, waiting if another membership change is in progress. Rejects with RingletError
 * CANNOT_JOIN if no member responds or this node is refused.
 */
export async function joinCluster(parts: JoinerParts): Promise<Joined> {
  const { runtime, log, members } = parts;
  let heardAt = runtime.monotonic();
  let said = "";
  for (let turn = 0; ; turn++) {
    const member = members[turn % members.length]!;
    const at = formatHostPort(member);
    try {
      return await askOne(parts, member);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      const isBusy = error.code === "RING_BUSY" || error.code === "RING_UNDECIDED";
      if (isBusy) heardAt = runtime.monotonic();
      const isOver = runtime.monotonic() - heardAt > PATIENT_MS;
      if (error.code === "RING_REFUSED" || error.code === REFUSED_FOR_NOW || isOver) {
        throw new RingletError("CANNOT_JOIN", `${at} did not admit this node: ${error.message}`, {
          cause: error,
        });
      }
      if (said !== error.message)
        log.info("Waiting to join the cluster.", { at, reason: error.message });
      said = error.message;
    }
    await sleep(runtime, RETRY_MS);
  }
}

/** Returns true for an error of joinCluster() that ends without a change of this node's options. */
export const isRefusedForNow = (error: unknown): error is RingletError =>
  error instanceof RingletError &&
  error.cause instanceof RingletError &&
  error.cause.code === REFUSED_FOR_NOW;

async function askOne(parts: JoinerParts, member: HostPort): Promise<Joined> {
  const { runtime, joining } = parts;
  const requests = new LinkRequests(runtime);
  const { hub, session } = visit(parts, member, requests);
  hub.start();
  try {
    const link = await session;
    const { datacenter, state } = link.peer;
    const strict = typeof state.strict === "string" ? state.strict : "";
    if (parts.isObject && (strict !== "" || state.isStrictStored === true)) {
      throw new RingletError("RING_REFUSED", NO_STRICT_OBJECT);
    }
    const body = encodeMessage({
      type: "join",
      ...joining,
      isObject: parts.isObject,
      strict: joining.strict ?? strict,
      // A rack alone must not select a datacenter, where it might add a rack by accident.
      datacenter: joining.datacenter ?? (joining.rack === undefined ? datacenter : undefined),
    });
    const answer = await requests.request(link, REQUEST_KIND.topology, body, ANSWER_MS);
    const { document, self, membersRequireAuth, settings, growth } =
      decodeAnswer<TopologyAnswers["join"]>(answer);
    const read = readDocument(document);
    if (read === undefined) throw new RingletError("BAD_ANSWER", "its answer cannot be read");
    if (joining.requiresAuth === false && membersRequireAuth) {
      parts.log.warn(
        `Other members require clients to authenticate. This node has neither ${flagName(runtime.advice, "--requirepass")} nor ${flagName(runtime.advice, "--ticket-keys")}, and serves all data without AUTH unless its data directory has a password.`,
      );
    }
    return {
      topology: { document: read, self },
      settings: sharedAmong(settings),
      growth,
    };
  } finally {
    await hub.close();
  }
}

/** Opens a link to one member as a visitor, that is, without being a member. */
function visit(
  { runtime, transport, codec, crypto, log, cluster, ...parts }: JoinerParts,
  member: HostPort,
  requests: LinkRequests,
): { readonly hub: LinkHub; readonly session: Promise<LinkSession> } {
  const frames = new VisitorFrames(requests, MAX_ANSWER_BYTES);
  const visitor = toHex(runtime.randomBytes(4));
  let hub: LinkHub;
  // The member sends its hello first, so this node can repeat the cluster name in its own.
  let found = "";
  const session = new Promise<LinkSession>((resolve, reject) => {
    hub = new LinkHub({
      runtime,
      transport,
      codec,
      crypto,
      self: 1,
      peers: [{ link: 0, address: member }],
      ...(parts.secret === undefined ? {} : { secret: parts.secret }),
      previousSecret: parts.previousSecret,
      requireEncryption: parts.requireEncryption === true,
      log: { ...log, info() {}, warn() {} },
      limits: { dialTimeoutMs: DIAL_MS },
      events: {
        facts: () => ({
          cluster: found,
          datacenter: "",
          rack: "",
          tokens: [],
          epoch: visitor,
          now: runtime.now(),
          state: { visitor },
        }),
        admit: (facts, agreed) => {
          // An older member would add this node to its cluster, and then be refused by this node.
          const refusal = oldReleaseRefusal(agreed);
          if (refusal !== undefined) return { refusal };
          found = facts.cluster;
          if (cluster === undefined || cluster === found) return { link: 0 };
          return {
            refusal: `it belongs to the cluster ${found}, this node to ${cluster}: to join it, give this one the same ${flagName(runtime.advice, "--cluster-name")}, or none`,
          };
        },
        opened: resolve,
        received: (from, bytes) => frames.received(from, bytes),
        closed: (from) => requests.closed(from),
      },
    });
    runtime.after(DIAL_MS, () => {
      const { refusals, refusalsByPeers, handshakeFailures } = hub.counters;
      const failure = hub.describe()[0]?.failure ?? "it does not answer";
      const refused = Object.keys({ ...refusals, ...refusalsByPeers });
      const hint = [...refused, ...Object.keys(handshakeFailures)].flatMap(
        (code) => hintFor(code, runtime.advice) ?? [],
      )[0];
      const why = hint === undefined ? failure : `${failure} ${hint}`;
      // A wrong secret or cluster name is permanent, so a retry would not help.
      reject(new RingletError(refused.length > 0 ? "RING_REFUSED" : "LINK_DOWN", why));
    });
  });
  return { hub: hub!, session };
}
