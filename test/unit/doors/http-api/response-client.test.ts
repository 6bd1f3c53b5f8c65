// Tests the replies whose encoding continues in a later turn of the event loop.
import { expect, it } from "vitest";
import { TurnBudget } from "../../../../src/base/turn-budget.ts";
import { reply } from "../../../../src/doors/http-api/commands.ts";
import { ResponseClient } from "../../../../src/doors/http-api/response-client.ts";
import { codec } from "../../codec/codec-under-test.ts";

const VALUE = "x".repeat(1000);

/** Writes a long reply to a client, of which only the first part is encoded. */
async function partlyEncoded() {
  const tasks: (() => void)[] = [];
  const runtime = { nextTurn: (task: () => void) => void tasks.push(task) };
  const ownCodec = { ...codec };
  const limits = { maxArguments: 10, maxArgumentBytes: 100, maxRequestBytes: 1000 };
  const client = new ResponseClient({ codec: ownCodec, limits });
  const budget = new TurnBudget(runtime as never, 1);
  client.pacing = { budget, pool: undefined, countWaiting() {} };
  const result = reply(client, ["SMEMBERS", "set"]);
  await new Promise((received) =>
    client.start({ received, ended() {}, drained() {}, closed() {} }),
  );
  client.write(Buffer.from(`*1000\r\n${`$1000\r\n${VALUE}\r\n`.repeat(1000)}`));
  expect(client.bufferedBytes).toBeGreaterThan(0);
  return { client, ownCodec, result, turn: () => tasks.shift()!() };
}

it("a connection that ends, as in a shutdown, still delivers its whole reply", async () => {
  const { client, result } = await partlyEncoded();
  client.end();
  await expect(result).resolves.toMatchObject({ type: "array", items: { length: 1000 } });
});

it("an error in a later turn fails only its request", async () => {
  const { ownCodec, result, turn } = await partlyEncoded();
  ownCodec.parseReplies = () => {
    throw new RangeError("Array buffer allocation failed");
  };
  turn();
  await expect(result).rejects.toThrow("its reply could not be encoded");
});
