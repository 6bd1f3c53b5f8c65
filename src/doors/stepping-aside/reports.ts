/**
 * Exchanges the reports on probes between members, as one-way requests of the kind `probes`. The body
 * is a Report in UTF-8 JSON, with `at` in the sender's wall clock, and with `asks` if the sender wants
 * reports in return. A member without a verdict ignores the request, and never confirms that it
 * serves.
 */
import type { Runtime } from "../../base/runtime.ts";
import { type Member, memberName } from "../../cluster/placement/member.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { encodeRequest } from "../../link/host-frame.ts";
import type { Ring } from "../../ring/ring.ts";
import type { Report } from "./verdict.ts";

const INTERVAL_MS = 400;
/** A member gets reports for this many ms after it has asked, or has answered a ping late. */
const WANTED_MS = 2000;
/** A ping is late if it takes this many ms longer than usual, or LONG_DELAY_MS in all. */
const LAG_MS = 300;
const LONG_DELAY_MS = 2000;
/** In a larger cluster, a member asks only this many others. */
const MAX_ASKED = 8;
const MAX_BODY_BYTES = 64 * 1024;

export class Reports {
  /** True if a member was answering late at the last call of areWanted(). */
  hasLag = false;
  readonly #ring: Ring;
  readonly #runtime: Runtime;
  /** The members that want reports, by index, with the time until which they do. */
  readonly #wantedUntil = new Map<number, number>();
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(ring: Ring, runtime: Runtime, heard: (member: string, report: Report) => void) {
    this.#ring = ring;
    this.#runtime = runtime;
    const receive = (link: number, body: Uint8Array): void => {
      const member = ring.topology.memberAt(link);
      const session = member && ring.linkTo(member);
      if (member === undefined || session === undefined || body.length > MAX_BODY_BYTES) return;
      const { asks, served, unserved, at } = JSON.parse(new TextDecoder().decode(body));
      const now = runtime.monotonic();
      if (asks === true) this.#wantedUntil.set(link, now + WANTED_MS);
      if (!areNames(served) || !areNames(unserved) || !Number.isFinite(at)) return;
      const ageMs = Math.max(0, runtime.now() + session.clockOffsetMs - at);
      heard(memberName(member), { served, unserved, at: now - ageMs });
    };
    // The errors of a one-way request, such as those of malformed JSON, are ignored.
    ring.onRequest(
      REQUEST_KIND.probes,
      ({ link, body }) => {
        receive(link, body);
        return NOTHING;
      },
      true,
    );
  }

  /** Returns true if another member wants reports. One that answers late may be unable to ask. */
  areWanted(): boolean {
    const now = this.#runtime.monotonic();
    this.hasLag = false;
    for (const { member, session } of this.#ring.peers) {
      const { delayMs = 0, rttMs = 0 } = session ?? {};
      if (delayMs < Math.min(rttMs + LAG_MS, LONG_DELAY_MS)) continue;
      this.hasLag = true;
      this.#wantedUntil.set(member.index, now + WANTED_MS);
    }
    for (const [index, until] of this.#wantedUntil) {
      if (until < now) this.#wantedUntil.delete(index);
    }
    return this.#wantedUntil.size !== 0;
  }

  /** Sends a report if one is due. With `asks`, it also asks the nearest members for their reports. */
  send(asks: boolean, reportOf: () => Report | undefined): void {
    const now = this.#runtime.monotonic();
    if (now - this.#sentAt < INTERVAL_MS || (!asks && this.#wantedUntil.size === 0)) return;
    const report = reportOf();
    if (report === undefined && !asks) return;
    this.#sentAt = now;
    const at = report && this.#runtime.now() - (now - report.at);
    const body = new TextEncoder().encode(JSON.stringify({ ...report, at, asks }));
    const frame = encodeRequest({ id: 0, timeoutMs: 0, kind: REQUEST_KIND.probes, body });
    const asked = asks ? this.#nearest() : [];
    for (const { member } of this.#ring.peers) {
      if (asked.includes(member) || this.#wantedUntil.has(member.index))
        this.#ring.tell(member, frame);
    }
  }

  /** Returns true if data still arrives from the member with a name. */
  isAlive(name: string): boolean {
    const { peers, responsiveness } = this.#ring;
    const peer = peers.find(({ member }) => memberName(member) === name);
    return peer?.session !== undefined && !responsiveness.isSilent(peer.member);
  }

  #nearest(): Member[] {
    const { self, members } = this.#ring.topology;
    const distanceOf = ({ datacenter, index }: Member) =>
      Math.abs(index - self.index) + (datacenter === self.datacenter ? 0 : members.length);
    return members
      .filter((member) => member !== self && this.#ring.linkTo(member) !== undefined)
      .sort((one, other) => distanceOf(one) - distanceOf(other))
      .slice(0, MAX_ASKED);
  }
}

const NOTHING = new Uint8Array(0);

const areNames = (json: unknown): json is string[] =>
  Array.isArray(json) && json.every((name) => typeof name === "string");
