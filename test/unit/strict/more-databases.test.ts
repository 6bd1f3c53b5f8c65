/** The number of databases as a part of the state of strict databases. */
import { expect, it } from "vitest";
import { FieldReader } from "../../../src/base/fields.ts";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { digestOf, lastPositionOf, planSlice } from "../../../src/strict/checks/slice.ts";
import { startCaching } from "../../sim/strict/cache-use.ts";
import { Cluster, proposalOf, type Seat } from "./cluster-under-test.ts";
import { Member } from "./machine-under-test.ts";

const countsOf = ({ running }: Cluster) => running.map(({ machine }) => machine.databaseCount);

function restart(seat: Seat, options: Seat["options"]): void {
  seat.node.crash();
  seat.options = options;
  seat.node.start();
}

async function startWith256(options: Parameters<typeof Cluster.start>[0]) {
  const cluster = await Cluster.start(options);
  for (const seat of cluster.seats) {
    restart(seat, { wantedDatabases: () => 256 });
    await cluster.ready();
  }
  await cluster.advance(2000);
  const write = (...words: string[]) =>
    cluster.send(cluster.leader, { ...proposalOf(words), database: 255 })();
  return { cluster, write };
}

it("adds no database while a member supports only log version 9", async () => {
  const cluster = await Cluster.start({ durable: true, versions: [9, 9, 9] });
  for (const seat of cluster.seats) {
    expect(countsOf(cluster)).toEqual([16, 16, 16]);
    restart(seat, { wantedDatabases: () => 64 });
    await cluster.ready();
    await cluster.advance(3000);
  }
  expect(countsOf(cluster)).toEqual([64, 64, 64]);
});

it("sends the log version after exactly 16 sizes", () => {
  const { machine } = new Member().begin().switchTo(LOG_VERSION.moreDatabases);
  const store = machine.store!;
  store.setDatabaseCount(64);
  store.databases[20]!.write(store.place(Uint8Array.of(1)), 0, 0);
  const reader = new FieldReader(machine.beginning);
  reader.integer();
  reader.bytes();
  const numbers = Array.from({ length: 22 }, () => reader.integer());
  expect(numbers.slice(15)).toEqual([0, LOG_VERSION.moreDatabases, 0, 0, 0, 0, 1]);
});

it.each([true, false])("a snapshot has the number and the keys (disks: %s)", async (durable) => {
  const { cluster, write } = await startWith256({ durable, maxLogBytes: 1024 });
  for (let n = 0; n < 40; n++) await write("SET", `k${n}`, "v".repeat(200));
  await cluster.advance(1000);
  const seat = cluster.followers[0]!;
  restart(seat, {});
  await cluster.ready();
  expect(seat.member.takenStates).toBe(durable ? 0 : 1);
  expect(seat.machine.store!.databases.map(({ size }) => size).slice(254)).toEqual([0, 40]);
});

it("the data check covers the last database", () => {
  const store = new Member().begin().machine.store!;
  store.setDatabaseCount(256);
  const slice = planSlice(store, 0n, 0n, 2 ** 30);
  expect(slice.last).toBe(lastPositionOf(store));
  const before = digestOf(store, slice);
  store.databases[255]!.write(store.place(Uint8Array.of(1)), 0, 0);
  expect(digestOf(store, slice)).not.toBe(before);
});

it("a member that restarts gets the idle times of the last database, and then stops asking", async () => {
  let packets = 0;
  const { cluster, write } = await startWith256({
    durable: true,
    settings: { maxMemoryPolicy: "allkeys-lru" },
    attach: (parts, seat) => {
      const send = parts.links.send.bind(parts.links);
      parts.links.send = (to, channel, packet) => {
        if (channel.endsWith("accesses")) packets++;
        send(to, channel, packet);
      };
      startCaching(parts, seat);
    },
  });
  const read = (seat: Seat, ...words: string[]) => {
    let reply = "";
    seat.machine.read({ ...proposalOf(words, true), database: 255 }, (bytes) => {
      reply += new TextDecoder().decode(bytes);
    });
    return Number(reply.slice(1));
  };
  await write("SET", "k", "v");
  await cluster.advance(8000);
  read(cluster.leader, "TOUCH", "k");
  const seat = cluster.followers[0]!;
  restart(seat, {});
  await cluster.ready();
  await cluster.advance(2000);
  expect(read(seat, "OBJECT", "IDLETIME", "k")).toBeLessThan(6);
  const before = packets;
  await cluster.advance(3000);
  expect(packets).toBe(before);
});
