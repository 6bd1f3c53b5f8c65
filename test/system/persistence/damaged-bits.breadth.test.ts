// Flips one bit in each file of a data directory, with real processes. A standalone node must
// either refuse the directory and name the location, or answer correctly. A member of three must
// return the same data as the others. No process may exit silently.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { RandomSource } from "../../unit/store/random-source.ts";
import { freePorts } from "../helpers/cluster-harness.ts";

const PROGRAM = fileURLToPath(new URL("folder-process.mjs", import.meta.url));
const KEYS = 20;

interface Answer {
  readonly done?: unknown;
  readonly error?: { readonly code: string; readonly message: string };
}

class FolderProcess {
  readonly #process: ChildProcess = fork(PROGRAM, { silent: true });
  /** The errors that the process has logged. */
  readonly reasons: string[] = [];

  #answered: (answer: Answer) => void = () => {};
  #failed: (error: Error) => void = () => {};

  constructor() {
    onTestFinished(() => void this.#process.kill("SIGKILL"));
    this.#process.on("message", (said: Answer & { readonly reason?: string }) => {
      if (said.reason === undefined) this.#answered(said);
      else this.reasons.push(said.reason);
    });
    this.#process.on("exit", (code, signal) =>
      this.#failed(new Error(`the process has ended: ${signal ?? code}`)),
    );
  }

  /** Fails where the process ends instead of answering. */
  ask(order: string, facts: object = {}): Promise<Answer> {
    const answer = new Promise<Answer>((resolve, reject) => {
      this.#answered = resolve;
      this.#failed = reject;
    });
    this.#process.send({ order, ...facts });
    return answer;
  }

  async end(): Promise<void> {
    this.#process.kill();
    await once(this.#process, "exit");
  }
}

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bits-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Files in which something is kept. */
const filesOf = (folder: string): string[] =>
  readdirSync(folder).filter((name) =>
    /^(table|changes)-\d+$|^manifest$|\.(mdb|records)$/.test(name),
  );

/** Changes a bit where something lies; returns where. */
function changeBit(file: string, random: RandomSource): string {
  const bytes = readFileSync(file);
  let at = random.below(bytes.length);
  while (bytes.subarray(at, at + 8).every((byte) => byte === 0)) at = random.below(bytes.length);
  bytes[at]! ^= 1 << random.below(8);
  writeFileSync(file, bytes);
  return `${file}, byte ${at}`;
}

it("a standalone node with a flipped bit on disk either reports its position or replies correctly", {
  timeout: 300_000,
}, async () => {
  const random = new RandomSource(26);
  const whole = join(newFolder(), "data");
  const writer = new FolderProcess();
  await writer.ask("start", { dataFolder: whole });
  for (let time = 1; time <= 6; time++) await writer.ask("write", { keys: KEYS, value: `${time}` });
  await writer.ask("stop");

  const reader = new FolderProcess();
  let refused = 0;
  for (const name of filesOf(whole)) {
    for (let time = 0; time < 25; time++) {
      const dataFolder = join(newFolder(), "data");
      cpSync(whole, dataFolder, { recursive: true, filter: (path) => !path.endsWith(".sock") });
      const place = changeBit(join(dataFolder, name), random);
      const { error } = await reader.ask("start", { dataFolder });
      if (error === undefined) {
        expect(await reader.ask("read", { keys: KEYS }), place).toEqual({ done: ["6"] });
        await reader.ask("stop");
      } else {
        refused++;
        expect(error.code, place).toMatch(/^(DATA_CORRUPT|DATA_FOREIGN|DISK_FAILED)$/);
        expect(error.message, place).toContain("--accept-data-loss yes");
      }
      rmSync(dataFolder, { recursive: true });
    }
  }
  expect(refused).toBeGreaterThan(50);
});

it("a member of three has the same data as the others, whichever bit is flipped on its disk", {
  timeout: 300_000,
}, async () => {
  const random = new RandomSource(27);
  const folder = newFolder();
  const ports = await freePorts(3);
  const begin = async (index: number): Promise<FolderProcess> => {
    const member = new FolderProcess();
    const dataFolder = join(folder, `${index}`);
    expect(await member.ask("start", { dataFolder, ports, index })).toEqual({ done: null });
    return member;
  };
  const members = await Promise.all([0, 1, 2].map(begin));
  for (const member of members) expect(await member.ask("open")).toEqual({ done: null });
  let last = members[2]!;
  let copied = 0;
  for (const name of ["ringlet.records", "changes", "manifest"]) {
    for (const value of ["old", `${name} ${copied}`]) {
      expect(await members[0]!.ask("write", { keys: KEYS, value })).toEqual({ done: null });
    }
    await last.ask("stop");
    await last.end();
    const data = join(folder, "2");
    const file = filesOf(data)
      .sort()
      .findLast((each) => each.startsWith(name))!;
    const place = changeBit(join(data, file), random);
    last = await begin(2);
    expect(await last.ask("open"), place).toEqual({ done: null });
    const wanted = await members[0]!.ask("read", { keys: KEYS });
    expect((wanted.done as string[]).length).toBe(1);
    expect(await last.ask("read", { keys: KEYS }), place).toEqual(wanted);
    copied += last.reasons.filter((reason) => reason.includes("damaged")).length;
  }
  expect(copied).toBeGreaterThan(1);
});
