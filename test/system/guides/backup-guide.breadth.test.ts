// Runs the commands of docs/operations/backup.md against a standalone node, strict databases and a ring.
import { expect, it } from "vitest";
import { blocksOf, PageShell } from "../helpers/page-shell.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";

const commandsOf = (heading: string) => blocksOf("docs/operations/backup.md", heading)[0]!.text;

const cluster = (flags: string) => `
SEEDS=127.0.0.1:7102:rack2:dc1:0,127.0.0.1:7103:rack3:dc1:0,127.0.0.1:7104:rack4:dc1:0
for n in 2 3 4; do
  npx ringlet serve --listen 127.0.0.1:810$n --stats-listen 127.0.0.1:720$n --data data/$n \\
    --datacenter dc1 --rack rack$n --tokens 0 --dyn-listen 127.0.0.1:710$n --dyn-seeds $SEEDS \\
    ${flags} &
done
`;

const START_COMMANDS = {
  "Standalone node":
    "npx ringlet serve --listen 127.0.0.1:8102 --stats-listen 127.0.0.1:7202 --data data &\n",
  "Strict databases": cluster("--strict all"),
  Ring: cluster(""),
};

/** Starts the nodes of a mode and waits until they are ready. Returns a function that stops them. */
async function start(shell: PageShell, mode: keyof typeof START_COMMANDS, size: number) {
  const output = await shell.start(`${START_COMMANDS[mode]}jobs -p > pids; wait; echo all exited`);
  for (let n = 1; n <= size; n++) {
    const url = `http://127.0.0.1:${await shell.port(7201 + n)}/readyz`;
    const isReady = async () => (await fetch(url, { method: "HEAD" }).catch(() => {}))?.ok === true;
    await until(isReady, output);
  }
  return async () => {
    await shell.run("kill $(cat pids)");
    await until(() => output().includes("all exited"), output);
  };
}

it.for([
  ["Standalone node", 1, "Point-in-time exports"],
  ["Strict databases", 3, "Online backup with an RDB export"],
  ["Ring", 3, "Exporting a ring"],
] as const)("docs/operations/backup.md: %s", async ([mode, size, exportSection], context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const send = (command: string) => shell.run(`redis-cli -p ${8101 + size} ${command}`);
  const expectOriginalData = async () => {
    expect(await send("GET greeting")).toBe('"hello"\n');
    expect(await send("EXPIRETIME greeting")).toBe("(integer) 99999999999\n");
    expect(await send("-n 2 HGET user name")).toBe('"Ann"\n');
  };

  const stop = await start(shell, mode, size);
  await send("SET greeting hello EXAT 99999999999");
  await send("-n 2 HSET user name Ann");
  await shell.run(commandsOf(exportSection));
  const [startEmpty, restoreAndCompare] = blocksOf("docs/operations/backup.md", "Testing a backup");
  await shell.start(`export RINGLET_CLUSTER_SECRET=0123456789abcdef\n${startEmpty!.text}`);
  await shell.listens(8112);
  expect(await shell.run(restoreAndCompare!.text)).toContain("equal: 2 keys are equal");
  await stop();
  await shell.run(commandsOf("Offline backup of the data directory"));

  await shell.run("rm -r data/*");
  await shell.run(commandsOf("Restore a data directory"));
  await start(shell, mode, size);
  await expectOriginalData();

  await send("FLUSHALL");
  expect(await send("GET greeting")).toBe("(nil)\n");
  await shell.run(commandsOf("Restore from an RDB file"));
  await expectOriginalData();
});
