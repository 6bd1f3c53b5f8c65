// Compares the start of ringlet/testing in Jest with ioredis-mock, and that of a local database in
// Chromium with PGlite.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { BenchOptions } from "./options.ts";
import { MissingProgramError, needPrograms } from "./processes.ts";
import { measuredBy, plainTable } from "./published.ts";
import { median } from "./quantile.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const PGLITE = "bench/packages/pglite-peer/node_modules/@electric-sql/pglite/dist";
const JEST_FILES = 3;

/** The times that one Jest file measures, in ms. */
interface FileTimes {
  readonly firstReply: number;
  /** The part of `firstReply` in which Jest loads the real ioredis. */
  readonly ioredis: number;
  readonly furtherNode: number;
  readonly fakeDay: number;
}

export async function firstUseBench({ repetitions, flags }: BenchOptions): Promise<BenchSection> {
  needPrograms("chromium");
  for (const folder of [
    "test/packages/runtimes",
    "test/packages/test-runners",
    "bench/packages/pglite-peer",
  ]) {
    if (existsSync(join(ROOT, folder, "node_modules"))) continue;
    throw new MissingProgramError(`packages are missing. Run: npm ci --prefix ${folder}`);
  }
  const ours: FileTimes[][] = [];
  const mock: FileTimes[][] = [];
  for (let i = 0; i < repetitions; i++) {
    ours.push(await inJest("ringlet/testing"));
    mock.push(await inJest("ioredis-mock"));
  }
  const first = (runs: FileTimes[][]) => median(runs.map(([file]) => file!.firstReply));
  const later = (runs: FileTimes[][], name: keyof FileTimes) =>
    median(runs.flatMap((files) => files.slice(1).map((file) => file[name])));
  const [local, pglite] = await inChromium(repetitions);

  const goals: Goal[] = [];
  const row = (what: string, own: number, peer: string, theirs: number, limit: number) => {
    const goal = { what, value: ms(own), limit: `≤ ${ms(limit)}`, met: own <= limit };
    goals.push(goal);
    return [what, goal.value, `${peer}: ${ms(theirs)}`, goalCell(goal)];
  };
  const ofLaterFiles = (what: string, name: keyof FileTimes, limit = later(mock, name)) =>
    row(what, later(ours, name), "ioredis-mock", later(mock, name), limit);
  const columns = ["measurement", "Ringlet", "compared with", "goal"];
  const rows = [
    row(
      "import to first reply, first Jest file",
      first(ours),
      "ioredis-mock",
      first(mock),
      first(mock),
    ),
    ["of which: loading ioredis itself", ms(median(ours.map(([file]) => file!.ioredis))), "–", "–"],
    ofLaterFiles("import to first reply, each further Jest file", "firstReply"),
    ofLaterFiles("a further node and its first reply", "furtherNode", 10),
    ofLaterFiles("a fake day with 1,000 expiring keys, processor time", "fakeDay", 1000),
    row("import to first reply in Chromium", local, "PGlite", pglite, pglite / 5),
  ];
  const note = `Medians of ${repetitions} alternating runs. Jest 30 runs ${JEST_FILES} files in one process, without transforms and with ioredis 5. Chromium opens an in-memory database in a new profile, with the files served over loopback.`;
  return {
    tables: [{ title: "Tests and browsers", columns, rows }],
    goals,
    notes: [note],
    published: {
      name: "first-use",
      text: `${measuredBy("first-use", flags)}${note}\n\n${plainTable(columns, rows)}`,
    },
  };
}

const ms = (value: number): string => `${value.toFixed(value < 10 ? 1 : 0)} ms`;

const jestFile = (name: string, results: string) => `
test("times", async () => {
  const timed = async (work) => {
    const start = performance.now();
    await work();
    return performance.now() - start;
  };
  let Redis;
  const ioredis = ${name === "ioredis-mock" ? 0 : 'await timed(() => require("ioredis/built/index.js"))'};
  const firstReply = ioredis + await timed(() => new (Redis = require("${name}"))().set("key", "value"));
  const furtherNode = await timed(async () => {
    for (let port = 1; port <= 10; port++) await new Redis(port).set("key", "value");
  }) / 10;
  const redis = new Redis(11);
  jest.useFakeTimers();
  for (let i = 1; i <= 1000; i++) await redis.set("key" + i, "value", "EX", 86 * i);
  const before = process.cpuUsage();
  jest.advanceTimersByTime(86_400_000);
  expect(await redis.keys("*")).toEqual([]);
  const { user, system } = process.cpuUsage(before);
  const times = { firstReply, ioredis, furtherNode, fakeDay: (user + system) / 1000 };
  require("node:fs").appendFileSync(${JSON.stringify(results)}, JSON.stringify(times) + "\\n");
}, 120_000);
`;

/** Runs JEST_FILES equal files in a new Jest process, and returns their times in order. */
async function inJest(name: string): Promise<FileTimes[]> {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-first-use-"));
  const results = join(folder, "results");
  try {
    for (let i = 0; i < JEST_FILES; i++) {
      writeFileSync(join(folder, `${i}.test.js`), jestFile(name, results));
    }
    const packages = join(ROOT, "test/packages/test-runners/node_modules");
    const config = {
      rootDir: folder,
      cacheDirectory: join(folder, "cache"),
      transform: {},
      moduleNameMapper: {
        "^ringlet/testing$": join(ROOT, "dist/lib/testing-ioredis.cjs"),
        "^(ioredis-mock|ioredis/built/index.js)$": join(packages, "$1"),
      },
    };
    const jest = join(ROOT, "test/packages/runtimes/node_modules/jest/bin/jest.js");
    const args = [jest, "--runInBand", "--config", JSON.stringify(config)];
    await promisify(execFile)(process.execPath, args, { cwd: folder });
    const lines = readFileSync(results, "utf8").trim().split("\n");
    return lines.map((line) => JSON.parse(line));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const OPEN_IN_PAGE = [
  `const { openLocal } = await import("/dist/lib/local.js");
   await (await openLocal()).execute(["SET", "key", "value"]);`,
  `const { PGlite } = await import("/${PGLITE}/index.js");
   await new PGlite().query("select 1");`,
];

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  "": "text/html",
  ".js": "text/javascript",
  ".wasm": "application/wasm",
};

/** Returns the median times from the import to the first reply of Ringlet and PGlite, in ms. */
async function inChromium(repetitions: number): Promise<[number, number]> {
  const server = createServer(async (request, response) => {
    const { pathname } = new URL(request.url!, "http://127.0.0.1");
    const isServed = pathname.startsWith("/dist/lib/") || pathname.startsWith(`/${PGLITE}/`);
    const body = isServed ? await readFile(join(ROOT, pathname)).catch(() => "") : "";
    response.setHeader("content-type", CONTENT_TYPES[extname(pathname)] ?? "text/plain");
    response.end(body);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  server.unref();
  const { chromium } = createRequire(join(ROOT, "test/packages/runtimes/"))("playwright-core");
  const browser = await chromium.launch({
    executablePath: (process.env.PATH ?? "")
      .split(delimiter)
      .map((folder) => join(folder, "chromium"))
      .find(existsSync),
    args: ["--no-sandbox", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
  });
  const samples = OPEN_IN_PAGE.map(() => [] as number[]);
  try {
    for (let i = 0; i < repetitions; i++) {
      for (const [at, open] of OPEN_IN_PAGE.entries()) {
        const page = await browser.newPage();
        await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
        const script = `const start = performance.now(); ${open} return performance.now() - start;`;
        samples[at]!.push(await page.evaluate(`(async () => { ${script} })()`));
        await page.close();
      }
    }
  } finally {
    await browser.close();
    server.close();
  }
  return [median(samples[0]!), median(samples[1]!)];
}
