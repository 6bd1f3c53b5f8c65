/** Detects that all links of a datacenter are slow, in which case writes are given more time. */
import type { Peer } from "./peers.ts";

/** All links are slow once their round trips have exceeded `rttMs` for `forMs`. */
const SLOW_LINKS = { rttMs: 400, forMs: 3000 } as const;

export class CommonRoundTrip {
  /** The shortest round-trip time if all links are slow, and otherwise 0. */
  ms = 0;
  #slowForMs = 0;

  observe(peers: readonly Peer[], passedMs: number): void {
    const rtts = peers.flatMap(({ session }) => session?.rttMs ?? []);
    const rttMs = rtts.length === 0 ? 0 : Math.min(...rtts);
    this.#slowForMs = rttMs > SLOW_LINKS.rttMs ? this.#slowForMs + passedMs : 0;
    this.ms = this.#slowForMs >= SLOW_LINKS.forMs ? rttMs : 0;
  }
}
