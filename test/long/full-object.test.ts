// A Durable Object under workerd that is filled to its memory ceiling and killed.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { countMissing, fill, type Send } from "../fill.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { NO_KEEP_ALIVE, workerStarter } from "./package/workerd.ts";

it("a full Durable Object has every acknowledged write after SIGKILL", async (context) => {
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/full-object/worker.mjs", import.meta.url));
  const startWorker = await workerStarter(context, { script, port, folder: await newDirectory() });
  const send: Send = async (commands) => {
    const answer = await fetch(`http://127.0.0.1:${port}/`, {
      method: "POST",
      headers: NO_KEEP_ALIVE,
      body: JSON.stringify(commands),
    });
    return (await answer.json()) as string[];
  };
  const start = async () => {
    const worker = startWorker();
    onTestFinished(() => void worker.process.kill("SIGKILL"));
    await until(() =>
      send([]).then(
        () => true,
        () => false,
      ),
    );
    return worker;
  };

  const first = await start();
  const proofs = await fill(send, { shape: "string", valueBytes: 300_000, keys: 1, pipeline: 8 });
  expect(proofs.length).toBeGreaterThan(40);
  expect(String(await send([["SET", "more", "x".repeat(2_000_000)]]))).toContain(
    "'maxmemory'. The limit that was reached is ceilingBytes, not maxmemory. Delete keys, raise ceilingBytes, or divide the data among more objects.",
  );
  first.process.kill("SIGKILL");
  await first.ended;
  await start();
  expect(await countMissing(send, proofs)).toBe(0);
});
