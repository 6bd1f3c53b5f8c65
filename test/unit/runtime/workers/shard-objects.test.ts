// Tests when a call to a sharded Durable Object is sent again.
import { expect, it } from "vitest";
import { replyError } from "../../../../src/client/plain-reply.ts";
import { serveCall } from "../../../../src/runtime/workers/object-calls.ts";
import { ShardObjects } from "../../../../src/runtime/workers/shards/objects.ts";
import { ShardRecord, UNCLAIMED } from "../../../../src/runtime/workers/shards/record.ts";

it("claims a new object, but does not repeat a script that returns the same error code", async () => {
  let runs = 0;
  let isClaimed = false;
  const unclaimed = new ShardRecord({ exec: () => [] } as never);
  const callee = {
    shard: {
      check: (layout: string) => isClaimed || unclaimed.check(layout),
      claim: () => {
        isClaimed = true;
      },
    },
    run: () => {
      runs++;
      throw replyError(`${UNCLAIMED} nothing was run: this object is not a shard`);
    },
  };
  const stub = { ringletCall: (call: never) => serveCall(callee as never, call) };
  const objects = new ShardObjects({ getByName: () => stub as never }, "store", 2);
  const script = () => objects.call(0, "execute", [["EVAL", "", 0]]);
  await expect(script()).rejects.toMatchObject({ code: UNCLAIMED });
  expect(runs).toBe(1);
  await expect(script()).rejects.toMatchObject({ code: UNCLAIMED });
  expect(runs).toBe(2);
});
