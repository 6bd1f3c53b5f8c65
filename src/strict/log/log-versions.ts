/**
 * Tracks which log version each member supports. The leader switches to a newer version only when
 * every member supports it, including learners and members that are down or joining.
 *
 * Every member supports BASELINE_LOG_VERSION, so the leader switches to that version at once, even if
 * members are down or postpone the switch.
 *
 * Members announce their version on a separate channel. A packet is a u32 version, a u8 that requests
 * an answer, and a u8 that postpones the switch. Further bytes are ignored.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { BASELINE_LOG_VERSION, LATEST_LOG_VERSION } from "../../base/log-version.ts";
import type { LogVersionState } from "../../group/status/described-group.ts";
import type { MemberParts } from "../member-parts.ts";

type Parts = Pick<
  MemberParts,
  | "fullName"
  | "links"
  | "log"
  | "runtime"
  | "who"
  | "machine"
  | "maxLogVersion"
  | "postpones"
  | "wantedDatabases"
>;

/** The interval at which a linked member that has announced nothing is asked again, in ms. */
const ASK_MS = 1000;

export class LogVersions {
  readonly #parts: Parts;
  readonly #channel: string;
  readonly #own: number;
  readonly #baseline: number;
  /** The version that each member has announced since its link opened. */
  readonly #announced = new Map<string, number>();
  /** The last log message about each member. */
  readonly #logged = new Map<string, string>();
  /** The other members that postpone the switch. */
  readonly #postponing = new Set<string>();
  #hasAnnouncedPostponing: boolean;
  #askedAt = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#channel = `${parts.fullName}\nversion`;
    this.#own = parts.maxLogVersion ?? LATEST_LOG_VERSION;
    this.#baseline = Math.min(this.#own, BASELINE_LOG_VERSION);
    this.#hasAnnouncedPostponing = this.#postpones;
  }

  /** Must be called before the member greets the others, so that its version arrives first. */
  start(): void {
    const { links } = this.#parts;
    links.onPacket(this.#channel, (from, packet) => {
      const reader = new FieldReader(packet);
      this.#announced.set(from, reader.u32());
      const asks = reader.u8() === 1;
      if (reader.u8() === 1) this.#postponing.add(from);
      else this.#postponing.delete(from);
      if (asks) this.#announce(from, false);
    });
    links.onLink((peer, isUp) => {
      if (isUp) return this.#announce(peer, true);
      // The member may come back as another release.
      this.#announced.delete(peer);
      this.#logged.delete(peer);
    });
    for (const peer of links.up) this.#announce(peer, true);
  }

  /** The newest version that all members are known to support, and that none of them postpones. */
  get common(): number {
    const { who, links } = this.#parts;
    const others = who().members.filter((member) => member !== links.self);
    const isPostponed = this.#postpones || others.some((member) => this.#postponing.has(member));
    const limit = isPostponed ? this.#baseline : this.#own;
    return Math.min(limit, ...others.map((member) => this.#versionOf(member)));
  }

  /** The number of databases that a version entry should add, or 0. */
  get wantedDatabases(): number {
    return this.#parts.wantedDatabases?.() ?? 0;
  }

  get state(): LogVersionState {
    const { who, machine } = this.#parts;
    const members = machine.logVersion < this.#own ? who().members : [];
    const blockers = members.flatMap((place) => {
      const reason = this.#whyBlocks(place);
      return reason === undefined ? [] : [{ place, reason }];
    });
    return { current: machine.logVersion, latest: this.#own, blockers };
  }

  /** Returns true if a member is not known to support the current log version. */
  isOutdated(member: string): boolean {
    return this.#versionOf(member) < this.#parts.machine.logVersion;
  }

  /** Whether a linked member has been found to run a release that cannot apply the log. */
  get hasOutdated(): boolean {
    return [...this.#logged.keys()].some((member) => this.isOutdated(member));
  }

  tick(): void {
    const { links, runtime } = this.#parts;
    const now = runtime.monotonic();
    if (now - this.#askedAt < ASK_MS) return;
    this.#askedAt = now;
    if (this.#postpones !== this.#hasAnnouncedPostponing) {
      this.#hasAnnouncedPostponing = this.#postpones;
      for (const peer of links.up) this.#announce(peer, false);
    }
    for (const peer of links.up) {
      if (!this.#announced.has(peer)) this.#announce(peer, true);
      else if (this.#versionOf(peer) < this.#own) this.#report(peer);
    }
  }

  #whyBlocks(member: string): LogVersionState["blockers"][number]["reason"] | undefined {
    if (member === this.#parts.links.self) return this.#postpones ? "postponed" : undefined;
    if (!this.#announced.has(member)) return "unseen";
    if (this.#versionOf(member) < this.#own) return "older";
    return this.#postponing.has(member) ? "postponed" : undefined;
  }

  #report(peer: string): void {
    const { log, machine } = this.#parts;
    const supported = this.#versionOf(peer);
    const isOutdated = this.isOutdated(peer);
    const text = isOutdated
      ? `${peer} is refused as a member of the strict databases: its release supports log version ${supported}, and the cluster has switched to version ${machine.logVersion}. Upgrade ${peer}.`
      : `${peer} supports only log version ${supported} of the strict databases. The cluster switches to version ${this.#own} when all members are upgraded and running.`;
    if (this.#logged.get(peer) === text) return;
    this.#logged.set(peer, text);
    if (isOutdated) log.error(text);
    else log.info(text);
  }

  get #postpones(): boolean {
    return this.#parts.postpones?.() === true;
  }

  /** Returns the newest version that another member is known to support. */
  #versionOf(member: string): number {
    return this.#announced.get(member) ?? this.#baseline;
  }

  #announce(to: string, asks: boolean): void {
    const { links } = this.#parts;
    const packet = new FieldWriter()
      .u32(this.#own)
      .u8(asks ? 1 : 0)
      .u8(this.#postpones ? 1 : 0);
    links.send(to, this.#channel, packet.done());
    links.flush();
  }
}
