// Follows the guide's section on systemd. Three units on one machine stand in for three machines.
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { Load } from "./load.ts";
import { CLUSTER_SECRET, edited, guide, outputOf, PASSWORD, run, write } from "./machine.ts";

const UNITS = ["ringlet", "ringlet2", "ringlet3"];
const ALL_UNITS = UNITS.join(" ");
const addressOf = (unit: string) => `10.0.0.${UNITS.indexOf(unit) + 1}`;
const property = (unit: string, name: string) => run(`systemctl show --value -p ${name} ${unit}`);

const ready = (unit: string) =>
  expect
    .poll(() => outputOf(`curl -so /dev/null -w '%{http_code}' ${addressOf(unit)}:22222/readyz`))
    .toBe("200");

async function settingsOf(unit: string): Promise<string> {
  return edited(
    await run("cat deploy/ringlet.env"),
    ["RINGLET_BIND=", `RINGLET_BIND=${addressOf(unit)}`],
    ["RINGLET_PEERS=", `RINGLET_PEERS=${UNITS.map(addressOf)}`],
    ["RINGLET_REQUIREPASS=", `RINGLET_REQUIREPASS=${PASSWORD}`],
    ["RINGLET_CLUSTER_SECRET=", `RINGLET_CLUSTER_SECRET=${CLUSTER_SECRET}`],
    ["=127.0.0.1:22222", `=${addressOf(unit)}:22222`],
  );
}

/** Installs a copy of the unit with files of its own, after further edits. */
async function installCopy(unit: string, settings: string, ...edits: [string, string][]) {
  const text = edited(
    await run("cat deploy/ringlet.service"),
    ["/ringlet.env", `/${unit}.env`],
    ["/var/lib/ringlet", `/var/lib/${unit}`],
    ["StateDirectory=ringlet", `StateDirectory=${unit}`],
    ...edits,
  );
  await write(`/etc/systemd/system/${unit}.service`, text);
  await write(`/etc/ringlet/${unit}.env`, settings);
  await run(`systemctl enable --now ${unit}`);
}

beforeAll(async () => {
  await write("/tmp/ringlet.env", await settingsOf("ringlet"));
  // The checkout already has the package. The images run `npm pack` in the machine.
  const [commands] = guide("systemd");
  await run(edited(commands!, [/^npm pack .*/m, ""], ["sudoedit", "cp /tmp/ringlet.env"]));
  return () => run("systemctl disable --now ringlet");
});

it("serves a strict cluster through a rolling restart, a reload, a crash and a full stop", async () => {
  onTestFinished(async () => void (await run("systemctl stop balancer ringlet2 ringlet3")));
  for (const unit of UNITS.slice(1)) await installCopy(unit, await settingsOf(unit));
  const [balancer] = /^MEMBER1=.*/m.exec(guide("Start HAProxy", "cluster/production.md")[0]!)!;
  await run(`systemd-run --collect --same-dir --unit=balancer env ${balancer}`);
  for (const unit of UNITS) await ready(unit);
  await expect
    .poll(() => outputOf(`RINGLET_REQUIREPASS=${PASSWORD} ringlet status --node 10.0.0.1`))
    .toMatch(/^Healthy.*strict cluster/);
  expect(await run(`ps -o uid= ${await property("ringlet", "MainPID")}`)).not.toMatch(/^ *0$/);

  const load = await Load.start(`redis://:${PASSWORD}@127.0.0.1:8100`);
  await load.servedThrough("a rolling restart with systemd", async () => {
    for (const unit of UNITS) {
      await run(`systemctl restart ${unit}`);
      await ready(unit);
    }
  });

  const pid = await property("ringlet", "MainPID");
  await load.servedThrough("a reload with systemd", () => run("systemctl reload ringlet"));
  expect(await property("ringlet", "MainPID")).toBe(pid);

  await load.survives("a crash with systemd", async () => {
    await run("systemctl kill --signal=KILL ringlet");
    await expect.poll(() => property("ringlet", "NRestarts")).toBe("1");
    await ready("ringlet");
  });

  await load.survives("a stop of all units", async () => {
    await run(`systemctl stop ${ALL_UNITS}`);
    await run(`systemctl start ${ALL_UNITS}`);
    for (const unit of UNITS) await ready(unit);
  });
  // All other exits were clean.
  const failures = await run(
    "journalctl --output cat --unit 'ringlet*' --grep 'Main process exited'",
  );
  expect(failures).toBe("ringlet.service: Main process exited, code=killed, status=9/KILL");
});

it("restarts a standalone node with its data", async () => {
  onTestFinished(async () => void (await run("systemctl stop standalone")));
  const settings = `RINGLET_BIND=127.0.0.1\nRINGLET_REQUIREPASS=${PASSWORD}\n`;
  // biome-ignore lint/suspicious/noTemplateCurlyInString: systemd expands this variable
  await installCopy("standalone", settings, [" --peers ${RINGLET_PEERS}", ""]);
  const load = await Load.start(`redis://:${PASSWORD}@127.0.0.1:8102`);
  await load.servedThrough("the restart of a standalone unit", () =>
    run("systemctl restart standalone"),
  );
});
