import { expect, it } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import type { RespValue } from "../../../src/codec/resp-value.ts";
import { words } from "../../../src/native-snapshot/commands/command-words.ts";
import {
  Pipeline,
  reasonOf,
  type SendError,
  WINDOW_BYTES,
} from "../../../src/native-snapshot/commands/pipeline.ts";
import type { Command } from "../../../src/native-snapshot/commands/read-commands.ts";
import { settle } from "../server/node-under-test.ts";

const OK: RespValue = { type: "simple", text: "OK" };
const error = (text: string): RespValue => ({ type: "error", text });

class NamingPipeline extends Pipeline<string> {
  protected failureOf(error: SendError, [name]: Command): string | undefined {
    return error === "harmless" ? undefined : `${latin1(name!)}: ${reasonOf(error)}`;
  }
}

/** Returns a pipeline, and a function that ends its oldest commands with replies or errors. */
function open() {
  const waiting: ((outcome: RespValue | RingletError) => void)[] = [];
  const pipeline = new NamingPipeline({
    send: (_, answered, failed) =>
      waiting.push((one) => (one instanceof RingletError ? failed(one) : answered(one))),
    hangUp() {},
  });
  const reply = (...outcomes: (RespValue | RingletError)[]) => {
    for (const outcome of outcomes) waiting.shift()!(outcome);
    return settle();
  };
  return { pipeline, reply };
}

it("is full at its window, has room at half of it, and is settled after the last reply", async () => {
  const { pipeline, reply } = open();
  const command = words(["SET", new Uint8Array(WINDOW_BYTES / 5)]);
  let count = 0;
  for (; count < 10 && !pipeline.isFull; count++) pipeline.send(command);
  expect(count).toBe(5);
  let state = "full";
  void (async () => {
    await pipeline.halfSettled();
    state = "has room";
    await pipeline.settled();
    state = "settled";
  })();
  const states: string[] = [];
  for (; count > 0; count--) states.push(await reply(OK).then(() => state));
  expect(states).toEqual(["full", "full", "has room", "has room", "settled"]);
});

it("stores the first error that is not harmless, and is then full", async () => {
  const { pipeline, reply } = open();
  pipeline.send(words(["DEL"]));
  pipeline.send(words(["SET"]), words(["SETEX"]));
  pipeline.send(words(["INCR"]));
  await reply(error("harmless"));
  expect(pipeline.isFull).toBe(false);
  await reply(error("first"), error("second"));
  expect([pipeline.failure, pipeline.isFull]).toEqual(["SETEX: first", true]);
});

it("fails if the connection is lost, and tells the sender", async () => {
  const { pipeline, reply } = open();
  const replies: RespValue[] = [];
  pipeline.send(words(["SET"]), undefined, (one) => replies.push(one));
  await reply(new RingletError("UNKNOWN", "lost"));
  await pipeline.settled();
  expect([pipeline.failure, replies]).toEqual(["SET: lost", [error("lost")]]);
});

it("names the command that has failed inside a transaction", async () => {
  const { pipeline, reply } = open();
  pipeline.sendAtomically([[words(["SET"])], [words(["INCR"])]]);
  await reply(OK, OK, OK, { type: "array", items: [OK, error("not a number")] });
  expect(pipeline.failure).toBe("INCR: not a number");
});
