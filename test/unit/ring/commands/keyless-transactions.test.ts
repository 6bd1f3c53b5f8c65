// A transaction without keys runs on the client's member, while earlier commands may still wait.
import { expect, it } from "vitest";
import { QUORUM, SimulatedRing, THREE } from "../simulated-ring.ts";

it.each(["PING", "MSETEX 0 a b", "CLIENT GETNAME"])(
  "%s in a transaction gets the same reply after a pipelined write",
  async (command) => {
    const ring = await SimulatedRing.start(THREE, QUORUM);
    const client = await ring.connect(ring.nodes[0]!);
    const repliesTo = async (...lines: string[]) => {
      client.send(...lines);
      await ring.settle(1000);
      return client.replies.splice(0);
    };
    const transaction = ["MULTI", command, "EXEC", "ECHO end"];
    const alone = await repliesTo(...transaction);
    expect(alone).toHaveLength(4);
    expect((await repliesTo("SET key value", ...transaction)).slice(1)).toEqual(alone);
  },
);
