// The last save of a stopping server cancels a running save.
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";
import { Saves } from "../../../src/backup/save/saves.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import { temporaryFolder } from "../../system/helpers/restartable-server.ts";

it("answers a cancelled SAVE with the result of the last save, which is never cancelled", async () => {
  const writes: { isLast: boolean; signal: AbortSignal; fail(error: Error): void }[] = [];
  const ignore = () => {};
  const saves = new Saves(
    { files: { dir: temporaryFolder() }, folder: "", isMember: false },
    {
      settings: new Settings({}),
      log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
      write: (isLast, signal) =>
        new Promise((_, fail) => {
          writes.push({ isLast, signal, fail });
          void once(signal, "abort").then(fail);
        }),
      unsavedChanges: () => 1,
      publish: ignore,
    },
  );
  saves.open();
  onTestFinished(() => saves.close());
  const replies = [saves.request("finish")];
  await expect.poll(() => writes.length).toBe(1);
  replies.push(saves.request("last"));
  await expect.poll(() => writes.map(({ isLast }) => isLast)).toEqual([false, true]);
  void saves.request("last");
  expect(writes[1]!.signal.aborted).toBe(false);
  writes[1]!.fail(new Error("the disk is full"));
  const error = "ERR the RDB file was not written: the disk is full";
  expect(await Promise.all(replies)).toEqual([error, error]);
});
