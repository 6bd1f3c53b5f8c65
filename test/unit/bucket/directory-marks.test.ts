// The marks by which a standalone node recognizes an old copy of its data directory.
import { expect, it } from "vitest";
import { DirectoryMarks } from "../../../src/bucket/directory-marks.ts";
import type { Change } from "../../../src/store/persistence.ts";
import { Site } from "./site.ts";

/** A directory that keeps only synced writes, as after a power loss. */
class Directory {
  value: Uint8Array | undefined;
  summary = "loaded";
  fault: (() => Promise<void>) | undefined;

  async get() {
    return this.value;
  }

  async write([change]: readonly Change[], sync: boolean) {
    await this.fault?.();
    if (sync && change?.kind === "put") this.value = change.value;
  }

  open(site: Site) {
    const { runtime } = site.machine().bucket;
    return DirectoryMarks.open({ persistence: this, runtime, summary: () => this.summary });
  }
}

it("a directory knows every uploaded mark, but a copy from the same run does not", async () => {
  const [site, directory] = [new Site(), new Directory()];
  const marks = await directory.open(site);
  const first = (await marks.next(true))!;
  const copy = await directory.open(site);
  expect(await marks.next(false)).toEqual(first);
  const second = (await marks.next(true))!;
  const restarted = await directory.open(site);
  expect([first, second].map((mark) => restarted.has(mark))).toEqual([true, true]);
  expect([first, second].map((mark) => copy.has(mark))).toEqual([true, false]);
});

it("a copy without marks becomes old with the first change, even one without a record", async () => {
  const [site, directory] = [new Site(), new Directory()];
  const copy = await directory.open(site);
  const nextMark = async () => (await (await directory.open(site)).next(false))!;
  expect(copy.has(await nextMark())).toBe(true);
  directory.summary = "changed while the bucket was unreachable";
  expect(copy.has(await nextMark())).toBe(false);
});

it.for([
  ["fails", () => Promise.reject(new Error("no space"))],
  ["hangs", () => new Promise<void>(() => {})],
] as const)("uploads continue with the stored mark while the disk %s", async ([, fault]) => {
  const [site, directory] = [new Site(), new Directory()];
  const marks = await directory.open(site);
  const stored = await marks.next(true);
  directory.fault = fault;
  expect(await site.result(marks.next(true))).toEqual(stored);
  expect(await site.result(marks.next(true))).toEqual(stored);
});
