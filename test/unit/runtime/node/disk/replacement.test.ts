// Interrupts the replacement of a directory's files at every step, and the recovery from that too.
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { DiskFolder } from "../../../../../src/runtime/node/disk/disk-folder.ts";
import {
  finishReplacement,
  Replacement,
} from "../../../../../src/runtime/node/disk/replacement.ts";

const OLD = { "changes-00000001": "old", manifest: "old", "ringlet.records": "old" };
const NEW = { manifest: "new", "ringlet.mdb": "new", "strict-log-00000001": "new" };
const OTHER = { "dump.rdb": "other" };

function write(folder: string, files: Record<string, string>): void {
  fs.mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(folder, name), text);
}

const read = (folder: string) =>
  Object.fromEntries(
    fs.readdirSync(folder).map((name) => [name, fs.readFileSync(join(folder, name), "utf8")]),
  );

/** Runs `work`, whose renames and deletions fail from the given one on. Returns true if it finishes. */
async function crashAt(step: number, work: () => Promise<void>): Promise<boolean> {
  let left = step;
  const spies = (["renameSync", "rmSync"] as const).map((name) => {
    const real = fs[name];
    return vi.spyOn(fs, name).mockImplementation((...args) => {
      if (left-- <= 0) throw new Error("crash");
      return real(...args);
    });
  });
  await work().catch((error) => expect(error.message).toBe("crash"));
  for (const spy of spies) spy.mockRestore();
  return left >= 0;
}

it.each(["kept", "undone"])(
  "leaves all old or all new files if a replacement is %s",
  async (end) => {
    vi.spyOn(DiskFolder.prototype, "syncNames").mockResolvedValue();
    const root = fs.mkdtempSync(join(tmpdir(), "ringlet-replacement-"));
    onTestFinished(() => fs.rmSync(root, { recursive: true }));
    let isFinished = false;
    for (let step = 0; !isFinished; step++) {
      for (let second = 0, isRecovered = false; !isRecovered; second++) {
        const folder = join(root, `${step}-${second}`);
        const replacement = new Replacement(folder);
        write(folder, { ...OLD, ...OTHER });
        write(replacement.draft, NEW);
        let expected: object = OLD;
        isFinished = await crashAt(step, async () => {
          await replacement.install();
          await replacement.commit();
          if (end === "undone") return replacement.undo();
          expected = NEW;
          await finishReplacement(folder);
        });
        isRecovered = await crashAt(second, () => finishReplacement(folder));
        await finishReplacement(folder);
        expect(read(folder), `steps ${step} and ${second}`).toEqual({ ...expected, ...OTHER });
      }
    }
  },
);
