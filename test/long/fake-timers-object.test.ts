// A Durable Object in workerd, with the fake timers of Jest and Vitest.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { NO_KEEP_ALIVE, workerStarter } from "./package/workerd.ts";

it("an object runs long commands under fake timers, and expires keys on their clock", async (context) => {
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/fake-timers-object/worker.mjs", import.meta.url));
  const worker = (await workerStarter(context, { script, port, folder: await newDirectory() }))();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  const send = async (...steps: (unknown[] | number)[]) => {
    const request = { method: "POST", body: JSON.stringify(steps), headers: NO_KEEP_ALIVE };
    return (await fetch(`http://127.0.0.1:${port}/`, request)).json();
  };
  await until(
    () => send().then(Boolean, () => false),
    () => worker.stderr,
  );

  const set = ["SET", "key", "value", "PX", 60_000];
  expect(await send(set, 59_000, ["PTTL", "key"], 1001, ["GET", "key"])).toEqual([
    "OK",
    1000,
    null,
  ]);
  const keys = Array.from({ length: 60_000 }, (_, i) => `key${i}`);
  expect(await send(["MSET", ...keys], ["KEYS", "key0"])).toEqual(["OK", ["key0"]]);
  expect(await send(["EVAL", "for i = 1, 3e6 do end return 1", 0])).toEqual([1]);
  expect(await send(["FLUSHALL"], ["DBSIZE"])).toEqual(["OK", 0]);
});
