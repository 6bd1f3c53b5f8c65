// How an instance stops: handleSignals(), its exit codes, and the results of close().
import { fork } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  APP,
  expectTakenOver,
  keepSignalling,
  newFolder,
  pairOptions,
  startApp,
  startPair,
  startReady,
} from "./stopping-app.ts";

describe("handleSignals()", () => {
  it("runs the shutdown while unready, ignores repeated signals, and hands over", async () => {
    const { app, standby } = await startPair({ shutdown: "finishes" });
    expect(await keepSignalling(app)).toMatchObject({ code: 0, stderr: "" });
    await expectTakenOver(standby);
    expect(await standby.get("last write", { as: "text" })).toBe("ready: false");
  });

  it.for([
    ["throws", /shutdown failed.*the shutdown is broken/],
    ["hangs", /did not finish within 100 ms.*\n.*uncaught error/],
  ] as const)("hands over if the shutdown %s", async ([shutdown, message]) => {
    const { app, standby } = await startPair({ shutdown, limits: { shutdownTimeoutMs: 100 } });
    const stderr = expect.stringMatching(message);
    expect(await keepSignalling(app)).toMatchObject({ code: 0, stderr });
    await expectTakenOver(standby);
  });

  it.for([
    ["the time runs out", { limits: { timeoutMs: 0 } }, "The handover did not finish"],
    ["the shutdown calls process.exit(0)", { shutdown: "exits" }, "exiting without a handover"],
  ] as const)("exits with 1 if %s", async ([, spec, message]) => {
    const { app } = await startPair(spec);
    const stderr = expect.stringContaining(message);
    expect(await keepSignalling(app)).toMatchObject({ code: 1, stderr });
  });

  it.for([
    [2, "in memory", "its data is lost"],
    [0, "on disk", "The data is in its data directory"],
  ] as const)("exits with %i from the last instance with data %s", async ([code, where, text]) => {
    const [options] = await pairOptions();
    const data = where === "on disk" ? newFolder() : false;
    const app = await startApp({ ...options, data }, {});
    const stderr = expect.stringContaining(text);
    expect(await keepSignalling(app)).toMatchObject({ code, stderr });
  });

  it("exits quietly while the application awaits ready()", async () => {
    const [, alone] = await pairOptions();
    const app = await startApp(alone, {}, { step: "started" });
    expect(await keepSignalling(app)).toMatchObject({ code: 0, stdout: "started\n", stderr: "" });
  });

  it("stops on the message that PM2 sends on Windows", async () => {
    const spec = JSON.stringify({ options: { data: newFolder() } });
    const env = { ...process.env, pm_id: "0" };
    const child = fork(APP, [spec], { env, silent: true, execArgv: [] });
    onTestFinished(() => void child.kill("SIGKILL"));
    await once(child.stdout!, "data");
    child.send("shutdown");
    expect(await once(child, "exit")).toEqual([0, null]);
  });

  it("hands over in a worker of node:cluster whose primary has died", async () => {
    const [first, second] = await pairOptions();
    const app = await startApp({ ...first, data: newFolder() }, { isPrimary: true });
    const standby = await startReady(second);
    app.process.kill("SIGKILL");
    // The worker has inherited the pipes, so this waits for it too.
    expect(await app.ended).toMatchObject({ stderr: "" });
    await expectTakenOver(standby);
  });

  it("refuses wrong arguments", async () => {
    const node = await startReady({ data: newFolder() });
    const call = node.handleSignals as (...args: unknown[]) => void;
    expect(() => call({ timeoutMs: 1 })).toThrow("options are the second argument");
    expect(() => call(undefined, { timeout: 1 })).toThrow('unknown option "timeout"');
    expect(() => call(undefined, { timeoutMs: -1 })).toThrow("must not be negative");
    expect(() => call(undefined, { shutdownTimeoutMs: 25_000 })).toThrow("no time for the hand");
  });
});

describe("without handleSignals()", () => {
  it("an owner hands over, and then dies of the signal", async () => {
    const { app, standby } = await startPair({ shutdown: "unhandled" });
    app.process.kill("SIGTERM");
    expect(await app.ended).toMatchObject({ signal: "SIGTERM", stderr: "" });
    await expectTakenOver(standby);
  });

  it("an owner leaves the signal to the application's handler, and reports an early exit", async () => {
    const app = await startApp((await pairOptions())[0], { shutdown: "own handler" });
    app.process.kill("SIGTERM");
    const [stdout, stderr] = ["still ready: true", "exiting without a handover"].map((text) =>
      expect.stringContaining(text),
    );
    expect(await app.ended).toMatchObject({ code: 7, stdout, stderr });
  });
});

describe("close() in processes that share a data directory", () => {
  async function twoWorkersAndStandby() {
    const [first, second] = await pairOptions();
    const discover = `${first.dynListen},${second.dynListen}`;
    const options = { ...first, discover, data: newFolder() };
    const [holder, follower] = [await startReady(options), await startReady(options)];
    await holder.set("key", "value");
    return { options, holder, follower, standby: await startReady(second) };
  }

  it("hands over from the last one, when they stop one by one", async () => {
    const { holder, follower, standby } = await twoWorkersAndStandby();
    await holder.close();
    await follower.close();
    await expectTakenOver(standby);
  });

  it("rejects in the last one if it has no time to hand over", async () => {
    const { holder, follower } = await twoWorkersAndStandby();
    const printed = vi.spyOn(console, "error").mockImplementation(() => {});
    await holder.close();
    const closing = follower.close({ timeoutMs: 0 });
    await expect(closing).rejects.toMatchObject({ code: "HANDOVER_TIMEOUT" });
    expect(printed).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("crash"));
  });

  it.for(["hangs", "fails"])("hands over from the last one while discovery %s", async (how) => {
    const [first, second] = await pairOptions();
    let isBroken = false;
    const broken = () =>
      how === "hangs" ? new Promise<never>(() => {}) : Promise.reject("no DNS");
    const options = {
      ...first,
      // With a wildcard, the instance needs discovery to find its own address.
      dynListen: String(first.dynListen).replace("127.0.0.1", "0.0.0.0"),
      discover: () => (isBroken ? broken() : String(first.dynListen)),
      data: newFolder(),
    };
    const [holder, follower] = [await startReady(options), await startReady(options)];
    await holder.set("key", "value");
    const standby = await startReady(second);
    isBroken = true;
    await holder.close();
    await follower.close();
    await expectTakenOver(standby);
  });

  it.for(["during", "before"])("rejects if the node fails to start %s close()", async (when) => {
    const [first] = await pairOptions();
    const options = { ...first, data: newFolder(), logLevel: "silent" } as const;
    const taken = createServer().listen(0, "127.0.0.1");
    onTestFinished(() => void taken.close());
    await once(taken, "listening");
    const dynListen = `127.0.0.1:${(taken.address() as AddressInfo).port}`;
    const holder = await startReady(options);
    const follower = await startReady({ ...options, dynListen });
    vi.spyOn(console, "error").mockImplementation(() => {});
    await holder.close();
    if (when === "before") await follower.closed;
    const message = expect.stringContaining(dynListen);
    await expect(follower.close()).rejects.toMatchObject({ code: "HANDOVER_FAILED", message });
  });

  it("resolves without a handover in a reload, and hands over when all stop at once", async () => {
    const { options, holder, follower, standby } = await twoWorkersAndStandby();
    const workers = [await startReady(options), await startReady(options)];
    await follower.close();
    await holder.close();
    expect(await workers[0]!.get("key", { as: "text" })).toBe("value");
    expect(standby.status().role).toBe("standby");
    await Promise.all(workers.map((worker) => worker.close()));
    await expectTakenOver(standby);
  });

  it("resolves one by one if no other instance runs, and keeps the data", async () => {
    const options = { ...(await pairOptions())[0], data: newFolder() };
    const workers = [await startReady(options), await startReady(options)];
    await workers[0]!.set("key", "value");
    for (const worker of workers) await worker.close();
    await expectTakenOver(await startReady(options));
  });
});
