// Runs the Next.js application of docs/library/bundlers.md, which has a BullMQ queue on an embedded node.
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { startRinglet } from "../system/helpers/harness.ts";
import { blocksOf } from "../system/helpers/page-shell.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { until } from "../system/helpers/until.ts";
import { installPackage } from "./package/installed.ts";

/** A dynamic route, which `next dev` also evaluates in a helper process. */
const RESULT_ROUTE = `// app/api/jobs/[id]/route.js
import { queue } from "../../../../lib/queue.js";

export async function GET(_request, { params }) {
  return Response.json((await queue.getJob((await params).id))?.returnvalue ?? null);
}
`;

it("jobs survive a reload, a build and a restart", { timeout: 600_000 }, async (context) => {
  const sources = ["bundlers-full", "redis-libraries"].map((name) =>
    requirePackages(context, name),
  );
  const { folder, remove } = installPackage();
  onTestFinished(remove);
  for (const source of sources) {
    // Turbopack does not follow links that leave the project.
    cpSync(realpathSync(join(source, "node_modules")), join(folder, "node_modules"), {
      recursive: true,
      force: false,
      filter: (path) => !path.endsWith("/.bin"),
    });
  }
  const files = blocksOf("docs/library/bundlers.md", "BullMQ in Next.js").map(({ text }) => text);
  for (const text of [...files, RESULT_ROUTE]) {
    const path = join(folder, /^\/\/ (\S+)/.exec(text)![1]!);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}/api/jobs`;
  const next = (NODE_ENV: string, ...args: string[]) => {
    const main = join(folder, "node_modules/next/dist/bin/next");
    const env = { NEXT_TELEMETRY_DISABLED: "1", NODE_ENV };
    const started = startRinglet(args, { main, cwd: folder, env });
    // SIGTERM lets `next dev` stop its server process.
    const stop = () => started.process.kill("SIGTERM") && started.ended;
    onTestFinished(async () => void (await stop()));
    return { started, stop };
  };
  const serve = async (mode: string, command: string) => {
    const { started, stop } = next(mode, command, "-H", "127.0.0.1", "-p", `${port}`);
    await until(
      () => started.stdout.includes("Ready"),
      () => started.stderr,
    );
    return stop;
  };
  const resultOf = async (id: string) => (await fetch(`${url}/${id}`)).json();
  const runJob = async (to: string, id: string) => {
    const added = await fetch(url, { method: "POST", body: JSON.stringify({ to }) });
    expect(await added.json()).toEqual({ id });
    await resultOf(id);
    await until(async () => (await resultOf(id)) === `sent to ${to}`);
  };

  const stopDevelopment = await serve("development", "dev");
  await runJob("ada", "1");
  const loaded = join(folder, "reloaded");
  appendFileSync(
    join(folder, "lib/queue.js"),
    `(await import("node:fs")).writeFileSync(${JSON.stringify(loaded)}, "");\n`,
  );
  await until(async () => (await resultOf("1")) === "sent to ada" && existsSync(loaded));
  await runJob("grace", "2");

  // The development server still holds the lock of the data directory.
  expect(await next("production", "build").started.ended).toMatchObject({ code: 0 });
  await stopDevelopment();

  await serve("production", "start");
  expect(await resultOf("2")).toBe("sent to grace");
  await runJob("edsger", "3");
});
