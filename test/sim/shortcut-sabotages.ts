/**
 * Negative controls that save a round trip of a quorum write unsafely. Random faults rarely expose
 * them, because they do harm only when an executor loses its claim without a handover.
 */
import { FieldReader, FieldWriter } from "../../src/base/fields.ts";
import { REQUEST_KIND } from "../../src/cluster/ring-api.ts";
import type { Ring } from "../../src/ring/ring.ts";
import { drawTakeovers } from "../../src/sim/faults/draw.ts";
import type { Focus } from "../../src/sim/plan.ts";
import type { Sabotage } from "../../src/sim/sabotage.ts";

const TAKEOVERS = {
  shape: { east: 3 },
  sharedRacks: false,
  changes: false,
  disks: false,
  skewMs: 0,
  roles: ["winners"],
  level: "DC_QUORUM",
  drawFaults: drawTakeovers,
  durationMs: 1400,
  settings: { repairIntervalMs: 0 },
  path: { latencyMs: 0.2, jitterMs: 0.1 },
  clients: { count: 30, thinkMs: 6 },
} as const satisfies Focus;

function takeoversOf(counters: number): Focus {
  const keys = Array.from({ length: counters }, (_, tag) => `{${tag}}winners:sequence`);
  return { ...TAKEOVERS, keys };
}

export const SHORTCUT_SABOTAGES: Readonly<Record<string, Sabotage>> = {
  "accept every receipt": { ring: acceptEveryReceipt, checker: "winners", focus: takeoversOf(1) },
  // The first look after a takeover must not cover all counters.
  "skip the look": { ring: skipLooks, checker: "winners", focus: takeoversOf(16) },
};

/** Lets the client's member reply although it has refused the executor's BATCH. */
function acceptEveryReceipt({ claims }: Ring): void {
  Object.defineProperty(claims!.receipts, "confirm", { value: async () => true });
}

/** Lets an executor await only the first look of a ballot, as if its claim kept its keys current. */
function skipLooks(ring: Ring): void {
  const request = ring.request.bind(ring);
  const ballots = new Map<number, number>();
  const value: Ring["request"] = (member, kind, body, timeoutMs) => {
    const ballot = kind === REQUEST_KIND.look ? new FieldReader(body.subarray(1)).integer() : 0;
    const answer = request(member, kind, body, timeoutMs);
    if (ballot === 0) return answer;
    // The look is still sent, so that the executor learns when it has lost its claim.
    answer.then(
      ([flags]) => ballots.set(member.index, flags === PROMISED ? ballot : 0),
      () => {},
    );
    return ballots.get(member.index) === ballot ? Promise.resolve(NO_DIFFERENCES) : answer;
  };
  Object.defineProperty(ring, "request", { value });
}

/** The flags of a replica that has promised the ballot of a look, and has compared its keys. */
const PROMISED = 3;
const NO_DIFFERENCES = new FieldWriter().u8(PROMISED).u64(0n).u64(0n).u32(0).done();
