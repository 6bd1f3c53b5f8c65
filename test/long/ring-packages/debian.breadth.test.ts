// Runs Debian's job queues and Symfony's locks against the default ring while members are killed,
// and Celery and rq against strict members that lose their majority.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { type ClusterMember, places, startCluster } from "../../system/helpers/cluster-harness.ts";
import { requireFound } from "../../system/helpers/programs.ts";
import { until } from "../../system/helpers/until.ts";
import { pinLeader } from "../../system/strict/pin-leader.ts";
import { useDefaultRing } from "./default-ring.ts";

const run = promisify(execFile);
const pathOf = (file: string) => fileURLToPath(new URL(file, import.meta.url));
const PYTHON = "/usr/bin/python3";
const JOBS_PER_STEP = 10;

const ring = useDefaultRing();

async function requireDebian(context: TestContext, ...packages: string[]): Promise<void> {
  const found = await run("dpkg", ["--status", ...packages]).catch(() => undefined);
  requireFound(context, found, `packages are missing: apt-get install ${packages.join(" ")}`);
}

/** Starts a worker, and passes each line of its output to `onLine`. Returns its stop function. */
function startWorker(program: string, args: string[], onLine: (line: string) => void) {
  // Workers fork, so each gets its own process group.
  const child = spawn(program, args, { detached: true, stdio: ["ignore", "pipe", "pipe"] });
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", onLine);
  const closed = once(child, "close");
  const stop = async () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, "SIGKILL");
    await closed;
  };
  onTestFinished(stop);
  return stop;
}

/** Calls `work` for each member, with the other two, and restarts the member if it was killed. */
async function forEachVictim(
  work: (victim: ClusterMember, others: ClusterMember[]) => Promise<void>,
): Promise<void> {
  const { members } = ring();
  for (const victim of members) {
    try {
      await work(
        victim,
        members.filter((member) => member !== victim),
      );
    } finally {
      if (!victim.runs) await victim.start();
      await ring().ready();
    }
  }
}

it.for([
  { name: "Celery", debian: "python3-celery", program: PYTHON, file: "celery_jobs.py" },
  { name: "rq", debian: "python3-rq", program: PYTHON, file: "rq_jobs.py" },
  { name: "Sidekiq", debian: "ruby-sidekiq", program: "/usr/bin/ruby", file: "sidekiq_jobs.rb" },
])(
  "$name runs each job once, before and after a member is killed",
  { timeout: 300_000 },
  async ({ debian, program, file }, context) => {
    await requireDebian(context, debian);
    const ran: number[] = [];
    const log: string[] = [];
    const onLine = (line: string) => {
      if (line.startsWith("ran ")) ran.push(Number(line.slice(4)));
      else log.push(line);
    };
    let added = 0;
    const runJobsFrom = async ({ port }: ClusterMember) => {
      const first = added;
      added += JOBS_PER_STEP;
      await run(program, [pathOf(file), "add", ...[port, first, added].map(String)], {
        timeout: 60_000,
      });
      await until(
        () => ran.length >= added,
        () => `${ran.length} of ${added} jobs ran:\n${log.join("\n")}`,
      );
    };
    await forEachVictim(async (victim, others) => {
      const stops = others.map(({ port }) =>
        startWorker(program, [pathOf(file), "work", String(port)], onLine),
      );
      await runJobsFrom(victim);
      await victim.kill();
      await runJobsFrom(others[0]!);
      await Promise.all(stops.map((stop) => stop()));
    });
    expect(ran.toSorted((a, b) => a - b)).toEqual(Array.from({ length: added }, (_, n) => n));
  },
);

it.for(["killed", "frozen"])(
  "stock Celery and rq workers outlive a %s majority",
  async (fault, context) => {
    await requireDebian(context, "python3-celery", "python3-rq");
    const files = ["celery_jobs.py", "rq_jobs.py"].map(pathOf);
    const folder = mkdtempSync(join(tmpdir(), "ringlet-workers-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const cluster = await startCluster({
      places: places(3),
      flagsOf: (i) => ["--strict", "all", "--data", join(folder, `${i}`)],
    });
    await cluster.ready();
    const [survivor, ...victims] = cluster.members as [ClusterMember, ...ClusterMember[]];
    // The commands that a leader accepts before it notices the loss have an unknown outcome.
    await pinLeader(cluster, 0);
    const port = String(survivor.port);
    const log: string[] = [];
    for (const file of files) startWorker(PYTHON, [file, "work", port], (line) => log.push(line));
    // Each script exits when a worker has run its job.
    const runJobs = () =>
      Promise.all(
        files.map((file) => run(PYTHON, [file, "add", port, "0", "1"], { timeout: 120_000 })),
      ).catch(() => expect.fail(log.join("\n")));
    await runJobs();
    await Promise.all(
      victims.map((victim) => (fault === "killed" ? victim.kill() : victim.pause())),
    );
    for (const refusal of [/BusyLoadingError: .*no majority/, /Could not connect .*no majority/]) {
      await until(
        () => log.some((line) => refusal.test(line)),
        () => log.join("\n"),
      );
    }
    await Promise.all(
      victims.map((victim) => (fault === "killed" ? victim.start() : victim.goOn())),
    );
    await cluster.ready();
    await runJobs();
  },
);

it("Symfony's locks admit one writer at a time while a member is down", async (context) => {
  await requireDebian(context, "php-cli", "php-redis", "php-symfony-lock");
  await forEachVictim(async (victim, others) => {
    await victim.kill();
    await Promise.all(
      others.map(({ port }) => run("php", [pathOf("symfony_lock.php"), String(port), "10"])),
    );
  });
  expect(await ring().members[0]!.send(["GET", "count"])).toEqual(["$2\r\n60\r\n"]);
});
