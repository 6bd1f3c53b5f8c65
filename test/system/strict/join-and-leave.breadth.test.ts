// Tests members, including the leader, that join and leave a strict cluster under load. Some are
// killed during the change.
import { expect, it, onTestFinished } from "vitest";
import { ClusterMember, freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { CountingClients } from "./foreign-clients.ts";
import { History } from "./history.ts";

const HOST = "127.0.0.1";

/** A member that asks another one to take it in, in the first rack. */
async function newMember(at: ClusterMember, strict: readonly string[]): Promise<ClusterMember> {
  const [clients, peers, stats] = (await freePorts(3)) as [number, number, number];
  const flags = [
    ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`],
    ...["--cluster-name", "tested", "--rack", "r1", "--dyn-listen", `${HOST}:${peers}`],
    ...["--join", `${HOST}:${at.peerPort}`, ...strict, "--answer-as", "any"],
  ];
  const member = new ClusterMember(clients, peers, { flags });
  onTestFinished(() => member.kill().then(() => {}));
  return member;
}

const statusAt = async (member: ClusterMember) =>
  (await member.send(["RINGLET", "GROUP", "STATUS", "strict"]))[0]!;
const votersAt = async (member: ClusterMember) =>
  [...(await statusAt(member)).matchAll(/(\S+): votes/g)].map(([, name]) => name).sort();

it("strict databases lose nothing while their voters join and leave", async () => {
  const cluster = await startCluster({
    places: places(3),
    flags: ["--strict", "all", "--answer-as", "any"],
  });
  onTestFinished(() => cluster.stop());
  await cluster.ready();
  const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const founders = await votersAt(second);

  const other = await newMember(second, ["--strict", "no"]);
  await expect(other.start()).rejects.toThrow(/started with --strict off, and the members with/);
  await second.logs(/is refused as a member: the new node was started with --strict off/);

  const ports = cluster.members.map(({ port }) => port);
  const history = new History(ports);
  const clients = history.run(6);
  const others = new CountingClients();
  await others.begin(ports.map((port) => ({ host: HOST, port })));
  const goOn = async (): Promise<void> => {
    const before = history.answered;
    await until(() => history.answered > before + 50);
    await others.goOn();
  };
  const changeAt = async (member: ClusterMember) =>
    (await member.send(["RINGLET", "MEMBER", "STATUS"]))[0]!;
  const isQuiet = async () => (await changeAt(second)).includes("no change");
  const quiet = () => until(isQuiet, () => `a change does not end:\n${second.log}`);

  await goOn();
  const fourth = await newMember(second, []);
  await fourth.start();
  await fourth.kill();
  await goOn();
  await fourth.start();
  await fourth.ready();
  history.addMember(fourth.port);
  await quiet();
  await goOn();

  // The leader leaves while clients still use it, and the next leader is killed meanwhile.
  const [name] = founders;
  expect(await second.send(["RINGLET", "GROUP", "LEAD", name!, "strict"])).toEqual(["+OK\r\n"]);
  const wish = ["RINGLET", "MEMBER", "LEAVE", `${HOST}:${first.peerPort}`];
  let said = "";
  const isBegun = async () => {
    [said = ""] = await second.send(wish);
    return said.includes("leaves rack");
  };
  // Members may still tidy up after the last change.
  await until(isBegun, () => said);
  await third.kill();
  await goOn();
  await third.start();
  await quiet();
  await third.ready();
  await goOn();
  history.end();
  await others.end();
  await clients;

  await until(
    async () => (await votersAt(second)).length === 3,
    () => second.log,
  );
  expect(await votersAt(second)).toEqual(
    [...founders.slice(1), expect.stringMatching(/member3/)].sort(),
  );
  expect(history.violations([first, second, third, fourth].map(({ log }) => log))).toEqual([]);
  const members = [second, third, fourth];
  const read = async (member: ClusterMember) => (await member.send(["GET", "counter"]))[0];
  expect(new Set(await Promise.all(members.map(read))).size).toBe(1);
}, 240_000);
