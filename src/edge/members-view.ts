/** An edge node's view of the cluster members. The connected member pushes each change. */
import { callEach } from "../base/call-each.ts";
import { parseHostPort } from "../base/host-port.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { NodeConnection } from "../client/node-client.ts";
import { plainReply, type Reply, replyError } from "../client/plain-reply.ts";
import { isPermanent } from "../client/stream-client.ts";
import type { MemberEvent } from "../cluster/peers/peers.ts";
import type { MemberView } from "../cluster/report/view.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { MEMBERS_TOPIC } from "./protocol.ts";

/** Like MemberState, except that a member that is catching up is reported as "up". */
export type EdgeMemberState = Exclude<MemberView["state"], "catching-up">;

/** A cluster member as seen from an edge node. This is a subset of MemberView. */
export interface EdgeMemberView extends Pick<MemberView, "since" | "life"> {
  readonly state: EdgeMemberState;
  readonly member: Pick<MemberView["member"], "index" | "id" | "datacenter" | "rack" | "address">;
  readonly finding: Pick<NonNullable<MemberView["finding"]>, "health" | "since"> | undefined;
}

/** A change in the state or health of a member. See MemberEvent. */
export interface EdgeMemberEvent {
  readonly kind: MemberEvent["kind"];
  readonly member: EdgeMemberView["member"];
}

/** The delay before the member list is requested again after a temporary error, in ms. */
const RETRY_MS = 1000;

export class MembersView {
  readonly #runtime: Pick<Runtime, "after">;
  /** The connection that delivers the member events. */
  #connection: NodeConnection | undefined;
  #retry: Timer | undefined;
  /** Members by index. */
  #members: ReadonlyMap<number, EdgeMemberView> = new Map();
  readonly #listeners = new Set<(event: EdgeMemberEvent) => void>();

  constructor(runtime: Pick<Runtime, "after">) {
    this.#runtime = runtime;
  }

  /** All members, ordered by index. Empty before the first connection and on a standalone node. */
  get all(): readonly EdgeMemberView[] {
    return [...this.#members.values()];
  }

  /** Calls `listener` for each member event. Returns a function that removes the listener. */
  onChange(listener: (event: EdgeMemberEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Subscribes to member events on an open connection, instead of the previous connection. Calls
   * `known` once the member has replied.
   */
  follow(connection: NodeConnection, known: () => void): void {
    const ended = () => this.#retry?.cancel();
    ended();
    this.#connection?.listen(MEMBERS_TOPIC, undefined);
    this.#connection = connection;
    connection.listen(MEMBERS_TOPIC, { pushed: (items) => this.#pushed(items), ended });
    const answered = (value: RespValue) => {
      if (connection !== this.#connection) return;
      if (value.type === "error" && !isPermanent(replyError(value.text))) {
        this.#retry = this.#runtime.after(RETRY_MS, () => this.follow(connection, known));
      }
      // A node that cannot list the members replies with an error.
      if (value.type === "array") this.#replace(value.items.map(readMember));
      known();
    };
    connection.send(["RINGLET", "MEMBERS", "FOLLOW"], answered, () => {});
  }

  #pushed([kind, member]: readonly RespValue[]): void {
    if (kind?.type !== "bulk" || member === undefined) return;
    const view = readMember(member);
    this.#members = new Map(this.#members).set(view.member.index, view);
    this.#emit(decodeUtf8(kind.bytes) as MemberEvent["kind"], view);
  }

  /** Replaces the member list, and emits events for changes that happened while disconnected. */
  #replace(views: readonly EdgeMemberView[]): void {
    const before = this.#members;
    this.#members = new Map(views.map((view) => [view.member.index, view]));
    for (const view of views) {
      const known = before.get(view.member.index);
      if (known === undefined) continue;
      if (known.state !== view.state) this.#emit(view.state, view);
      const health = view.finding?.health;
      if (health !== undefined && known.finding?.health !== health) this.#emit(health, view);
    }
  }

  #emit(kind: MemberEvent["kind"], { member }: EdgeMemberView): void {
    callEach(this.#listeners, { kind, member });
  }
}

/** Parses the output of writeMember() in server/pushes/members-news.ts. */
function readMember(value: RespValue): EdgeMemberView {
  const fields = plainReply(value) as ReadonlyMap<string, Reply>;
  const text = (name: string): string | undefined => {
    const held = fields.get(name);
    return held instanceof Uint8Array ? decodeUtf8(held) : undefined;
  };
  const number = (name: string): number => Number(fields.get(name) ?? 0);
  const health = text("health");
  return {
    member: {
      index: number("index"),
      id: text("id")!,
      datacenter: text("datacenter")!,
      rack: text("rack")!,
      address: parseHostPort(text("address")!)!,
    },
    state: text("state") as EdgeMemberState,
    since: number("since"),
    life: text("life") as MemberView["life"],
    finding:
      health === undefined
        ? undefined
        : { health: health as EdgeHealth, since: number("health-since") },
  };
}

type EdgeHealth = NonNullable<EdgeMemberView["finding"]>["health"];
