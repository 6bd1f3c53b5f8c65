// Tests the consistency rules for one request on one key, with answers in any order.
import { describe, expect, it } from "vitest";
import type { ConsistencyLevel } from "../../../../src/cluster/quorum/levels.ts";
import { OLDEST, type Stamp, stampFrom } from "../../../../src/store/replication/stamp.ts";
import {
  type CoordinatedRequest,
  Coordination,
  type Decision,
  type Replica,
} from "../../../reference/quorum-coordinator.ts";

const at = (time: number, node = 0): Stamp => stampFrom(BigInt(time), node);
const up = (id: number): Replica => ({ id, isUp: true, isReadable: true });
const down = (id: number): Replica => ({ id, isUp: false, isReadable: false });
const fenced = (id: number): Replica => ({ id, isUp: true, isReadable: false });

const acknowledged = (stamp: Stamp) => ({ to: "write", says: "acknowledged", stamp }) as const;
const refused = (stamp: Stamp, held: Stamp) =>
  ({ to: "write", says: "stale", stamp, held }) as const;
const equal = { to: "read", says: "equal" } as const;
const older = { to: "read", says: "older" } as const;
const newer = (stamp: Stamp) => ({ to: "read", says: "newer", stamp }) as const;

/** A request of node 0, by default one of three replicas that are up. */
function request(
  kind: CoordinatedRequest["kind"],
  level: ConsistencyLevel,
  options: Partial<CoordinatedRequest> = {},
): Coordination {
  return new Coordination({
    kind,
    level,
    datacenters: [[up(0), up(1), up(2)]],
    self: 0,
    stamp: at(5),
    ...options,
  });
}

const write = (to: number, stamp: Stamp, spread = false): Decision => ({
  do: "write",
  to,
  stamp,
  spread,
});
const read = (from: number, stamp: Stamp): Decision => ({ do: "read", from, stamp });
const reply = (stamp: Stamp): Decision => ({ do: "reply", stamp });
const failure = (got: number, need: number, of: number, unknown: boolean): Decision => ({
  do: "fail",
  got,
  need,
  of,
  unknown,
});

describe("a blind write", () => {
  it("completes at DC_ONE with the coordinator's own copy, after the frames to the others are sent", () => {
    expect(request("blind", "DC_ONE").start()).toEqual([
      write(1, at(5)),
      write(2, at(5)),
      reply(at(5)),
    ]);
  });

  it("needs a replica's acknowledgement at DC_ONE if the coordinator is not a replica", () => {
    const coordination = request("blind", "DC_ONE", {
      self: undefined,
      datacenters: [[up(1), up(2), up(3)]],
    });
    expect(coordination.start()).toHaveLength(3);
    expect(coordination.answered(3, acknowledged(at(5)))).toEqual([reply(at(5))]);
  });

  it("needs a quorum of the configured replicas, the coordinator included", () => {
    const coordination = request("blind", "DC_QUORUM");
    expect(coordination.start()).toEqual([write(1, at(5)), write(2, at(5))]);
    expect(coordination.answered(2, acknowledged(at(5)))).toEqual([reply(at(5))]);
  });

  it("does not reduce its quorum if replicas are down", () => {
    const coordination = request("blind", "DC_QUORUM", {
      datacenters: [[up(0), down(1), down(2)]],
    });
    expect(coordination.start()).toEqual([failure(1, 2, 3, false)]);
  });

  it("counts the acknowledgement of a fenced replica", () => {
    const coordination = request("blind", "DC_QUORUM", {
      datacenters: [[up(0), fenced(1), down(2)]],
    });
    coordination.start();
    expect(coordination.answered(1, acknowledged(at(5)))).toEqual([reply(at(5))]);
  });

  it("is restamped and resent if a replica refuses it as stale", () => {
    const coordination = request("blind", "DC_QUORUM");
    coordination.start();
    expect(coordination.answered(1, refused(at(5), at(9, 2)))).toEqual([
      { do: "restamp", after: at(9, 2) },
    ]);
    expect(coordination.restamped(at(10))).toEqual([write(1, at(10)), write(2, at(10))]);
    expect(coordination.answered(1, acknowledged(at(10)))).toEqual([reply(at(10))]);
  });

  it("does not count acknowledgements of its old stamp after it is restamped", () => {
    const coordination = request("blind", "DC_QUORUM");
    coordination.start();
    coordination.answered(1, refused(at(5), at(9)));
    coordination.restamped(at(10));
    expect(coordination.answered(2, acknowledged(at(5)))).toEqual([]);
    expect(coordination.isOver).toBe(false);
  });

  it("ignores a stale response that arrives after the reply", () => {
    const coordination = request("blind", "DC_QUORUM");
    coordination.start();
    coordination.answered(1, acknowledged(at(5)));
    expect(coordination.answered(2, refused(at(5), at(9)))).toEqual([]);
  });

  it("fails with an unknown outcome if lost links make a quorum impossible", () => {
    const coordination = request("blind", "DC_QUORUM");
    coordination.start();
    expect(coordination.lost(1)).toEqual([]);
    expect(coordination.lost(2)).toEqual([failure(1, 2, 3, true)]);
  });

  it("fails with an unknown outcome at its deadline", () => {
    const coordination = request("blind", "DC_QUORUM");
    coordination.start();
    expect(coordination.deadlinePassed()).toEqual([failure(1, 2, 3, true)]);
    expect(coordination.answered(1, acknowledged(at(5)))).toEqual([]);
  });

  it("is sent once to another datacenter for forwarding, and that acknowledgement does not count", () => {
    const coordination = request("blind", "DC_QUORUM", {
      datacenters: [
        [up(0), up(1), up(2)],
        [down(10), up(11), up(12)],
      ],
    });
    expect(coordination.start()).toContainEqual(write(11, at(5), true));
    expect(coordination.answered(11, acknowledged(at(5)))).toEqual([]);
  });
});

describe("DC_EACH_SAFE_QUORUM", () => {
  const datacenters = [
    [up(0), up(1), up(2)],
    [up(10), up(11), up(12)],
  ];

  it("needs a quorum in every datacenter", () => {
    const coordination = request("blind", "DC_EACH_SAFE_QUORUM", { datacenters });
    coordination.start();
    coordination.answered(1, acknowledged(at(5)));
    coordination.answered(2, acknowledged(at(5)));
    coordination.answered(10, acknowledged(at(5)));
    expect(coordination.isOver).toBe(false);
    expect(coordination.answered(12, acknowledged(at(5)))).toEqual([reply(at(5))]);
  });

  it("fails before sending if a datacenter has no quorum, and reports that datacenter's counts", () => {
    const coordination = request("blind", "DC_EACH_SAFE_QUORUM", {
      datacenters: [datacenters[0]!, [up(10), down(11), down(12)]],
    });
    expect(coordination.start()).toEqual([failure(0, 2, 3, false)]);
  });
});

describe("a command's effect", () => {
  it("completes at DC_ONE as soon as the command has run, and is not restamped if it is stale", () => {
    const coordination = request("effect", "DC_ONE");
    const decisions = coordination.start();
    expect(decisions.filter(({ do: what }) => what === "reply")).toEqual([reply(at(5))]);
    expect(coordination.answered(1, refused(at(5), at(9)))).toEqual([]);
  });
});

describe("a read", () => {
  it("is answered at DC_ONE from the coordinator's own copy", () => {
    expect(request("read", "DC_ONE").start()).toEqual([reply(at(5))]);
  });

  it("asks the replicas one at a time at DC_ONE if the coordinator has no copy", () => {
    const coordination = request("read", "DC_ONE", {
      self: undefined,
      stamp: OLDEST,
      datacenters: [[up(1), up(2), down(3)]],
    });
    expect(coordination.start()).toEqual([read(1, OLDEST)]);
    expect(coordination.lost(1)).toEqual([read(2, OLDEST)]);
    expect(coordination.answered(2, newer(at(8)))).toEqual([reply(at(8))]);
  });

  it("returns the local value if a quorum has the same version", () => {
    const coordination = request("read", "DC_QUORUM");
    expect(coordination.start()).toEqual([read(1, at(5)), read(2, at(5))]);
    expect(coordination.answered(2, equal)).toEqual([reply(at(5))]);
  });

  it("returns the newest value of a quorum, stores it locally, and repairs stale replicas", () => {
    const coordination = request("read", "DC_QUORUM", {
      datacenters: [[up(0), up(1), up(2), up(3), up(4)]],
    });
    coordination.start();
    expect(coordination.answered(1, equal)).toEqual([]);
    expect(coordination.answered(2, newer(at(8, 3)))).toEqual([
      { do: "adopt", stamp: at(8, 3) },
      ...[1, 3, 4].map((id) => write(id, at(8, 3))),
      reply(at(8, 3)),
    ]);
    expect(coordination.answered(3, older)).toEqual([]);
  });

  it("repairs a stale replica that responds after the reply", () => {
    const coordination = request("read", "DC_QUORUM");
    coordination.start();
    expect(coordination.answered(1, equal)).toEqual([reply(at(5))]);
    expect(coordination.answered(2, older)).toEqual([write(2, at(5))]);
  });

  it("is also sent to replicas last known as fenced, because they may have recovered", () => {
    const coordination = request("read", "DC_QUORUM", {
      datacenters: [[up(0), fenced(1), fenced(2)]],
    });
    expect(coordination.start()).toEqual([read(1, at(5)), read(2, at(5))]);
    expect(coordination.answered(1, { to: "read", says: "failed" })).toEqual([]);
    expect(coordination.answered(2, equal)).toEqual([reply(at(5))]);
  });

  it("fails if fenced replicas refuse it", () => {
    const coordination = request("read", "DC_QUORUM", {
      datacenters: [[up(0), fenced(1), down(2)]],
    });
    coordination.start();
    expect(coordination.answered(1, { to: "read", says: "failed" })).toEqual([
      failure(1, 2, 3, false),
    ]);
  });

  it("asks unfenced replicas first at DC_ONE, and fenced ones if those fail", () => {
    const coordination = request("read", "DC_ONE", {
      self: undefined,
      stamp: OLDEST,
      datacenters: [[fenced(1), up(2), down(3)]],
    });
    expect(coordination.start()).toEqual([read(2, OLDEST)]);
    expect(coordination.lost(2)).toEqual([read(1, OLDEST)]);
    expect(coordination.answered(1, { to: "read", says: "failed" })).toEqual([
      failure(0, 1, 3, false),
    ]);
  });

  it("does not count a fenced coordinator towards the read quorum", () => {
    const coordination = request("read", "DC_QUORUM", {
      datacenters: [[fenced(0), up(1), up(2)]],
      stamp: OLDEST,
    });
    coordination.start();
    expect(coordination.answered(1, newer(at(8)))).toEqual([
      { do: "adopt", stamp: at(8) },
      write(2, at(8)),
    ]);
    expect(coordination.answered(2, equal)).toEqual([reply(at(8))]);
  });

  it("fails with a definite error, not an unknown outcome, if too few replicas respond", () => {
    const coordination = request("read", "DC_QUORUM");
    coordination.start();
    coordination.lost(1);
    expect(coordination.lost(2)).toEqual([failure(1, 2, 3, false)]);
  });

  it("waits at DC_SAFE_QUORUM until a quorum stores the value that it returns", () => {
    const coordination = request("read", "DC_SAFE_QUORUM");
    coordination.start();
    expect(coordination.answered(1, older)).toEqual([write(1, at(5))]);
    expect(coordination.answered(1, acknowledged(at(5)))).toEqual([reply(at(5))]);
  });

  it("completes immediately at DC_SAFE_QUORUM if the coordinator's updated copy makes a quorum", () => {
    const coordination = request("read", "DC_SAFE_QUORUM");
    coordination.start();
    expect(coordination.answered(2, newer(at(8)))).toEqual([
      { do: "adopt", stamp: at(8) },
      write(1, at(8)),
      reply(at(8)),
    ]);
  });

  it("of a missing key needs no write-back at DC_SAFE_QUORUM", () => {
    const coordination = request("read", "DC_SAFE_QUORUM", { stamp: OLDEST });
    coordination.start();
    expect(coordination.answered(2, equal)).toEqual([reply(OLDEST)]);
  });
});
