// Lua scripts and functions in Durable Objects under workerd.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { freePorts } from "../system/cluster-harness.ts";
import { newDirectory } from "../system/killed-under-load.ts";
import { until } from "../system/until.ts";
import { workerStarter } from "./package/workerd.ts";

it("a Durable Object runs scripts", async (context) => {
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/lua-object/worker.mjs", import.meta.url));
  const startWorker = await workerStarter(context, { script, port, folder: await newDirectory() });
  const send = async (name: string, ...commands: string[][]) => {
    const body = JSON.stringify(commands);
    return (await fetch(`http://127.0.0.1:${port}/${name}`, { method: "POST", body })).json();
  };
  const worker = startWorker();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  await until(() =>
    send("one").then(
      () => true,
      () => false,
    ),
  );
  expect(await send("one", ["EVAL", "return redis.call('INCR', KEYS[1])", "1", "n"])).toEqual([1]);
});
