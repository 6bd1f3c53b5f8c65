/** Tests when the input of a network client is held back, and when its client counts as gone. */
import { expect, it } from "vitest";
import { ClientWatch } from "../../../../src/doors/watch/client-watch.ts";
import { World } from "../../../../src/sim/world.ts";
import type { ByteStream, StreamHandler } from "../../../../src/transport/stream.ts";

function watched() {
  const world = new World({ seed: 1 });
  const process = world.process("member");
  const watch = new ClientWatch(process);
  watch.tickRegularly();
  const connect = () => {
    const client = { peer: {} as StreamHandler, isPaused: false, waiting: false, runBytes: 0 };
    const socket = {
      start: (handler: StreamHandler) => Object.assign(client, { peer: handler }),
      pause: () => Object.assign(client, { isPaused: true }),
      resume: () => Object.assign(client, { isPaused: false }),
    };
    const stream = watch.watch(socket as unknown as ByteStream);
    stream.reader = client;
    const received = (bytes: Uint8Array) => {
      client.runBytes += bytes.length;
    };
    stream.start({ received, ended() {}, drained() {}, closed() {} });
    const send = (length = 1) => client.peer.received(new Uint8Array(length));
    return Object.assign(client, { stream, send });
  };
  const stall = async (ms: number) => {
    process.pause();
    await world.advance(ms);
    process.resume();
  };
  return { world, watch, connect, stall };
}

it("runs the input of a client that closes at once, also after a short pause", async () => {
  const { connect, stall } = watched();
  const client = connect();
  await stall(600);
  client.send();
  client.peer.ended();
  expect([client.runBytes, client.stream.isGone]).toEqual([1, false]);
});

it("after a stall, runs input only if its connection stays open", async () => {
  const { world, connect, stall } = watched();
  const [leaving, staying] = [connect(), connect()];
  await stall(1000);
  leaving.send();
  staying.send();
  leaving.peer.ended();
  expect(staying.runBytes).toBe(0);
  await world.advance(100);
  expect([leaving.runBytes, leaving.stream.isGone]).toEqual([0, true]);
  expect(staying.runBytes).toBe(1);
  staying.send();
  staying.peer.ended();
  expect([staying.runBytes, staying.stream.isGone]).toEqual([2, false]);
});

it("keeps checking while the backlog of a socket arrives", async () => {
  const { world, connect, stall } = watched();
  const client = connect();
  await stall(1000);
  for (let chunk = 0; chunk < 30; chunk++) {
    client.send(64 * 1024);
    await world.advance(10);
  }
  client.peer.ended();
  expect([client.runBytes, client.stream.isGone]).toEqual([0, true]);
});

it("holds at most 16 MiB of a client and 64 MiB of all clients", async () => {
  const { connect, stall } = watched();
  const clients = Array.from({ length: 8 }, connect);
  await stall(1000);
  clients[0]!.send(17 * 2 ** 20);
  for (const client of clients.slice(1)) client.send(10 * 2 ** 20);
  expect(clients.map(({ runBytes }) => runBytes / 2 ** 20)).toEqual([17, 0, 0, 0, 0, 0, 0, 10]);
});

it("checks the connections of the listen backlog, but not for ever", async () => {
  const { world, connect, stall } = watched();
  await stall(1000);
  const isHeld: boolean[] = [];
  for (let count = 0; count < 150; count++) {
    isHeld.push(connect().stream.isBeingChecked);
    await world.advance(10);
  }
  expect(isHeld.slice(0, 50)).not.toContain(false);
  expect(isHeld.slice(110)).not.toContain(true);
});

it.each([
  { waitMs: 1500, isTroubled: true, isGone: true },
  { waitMs: 500, isTroubled: true, isGone: false },
  { waitMs: 1500, isTroubled: false, isGone: false },
])(
  "a client that closes after $waitMs ms is gone: $isGone, if the member has had trouble: $isTroubled",
  async ({ waitMs, isTroubled, isGone }) => {
    const { world, watch, connect } = watched();
    const client = connect();
    await world.advance(5000);
    client.send();
    client.waiting = true;
    watch.isTroubled = () => isTroubled;
    await world.advance(300);
    watch.isTroubled = () => false;
    await world.advance(waitMs - 300);
    client.peer.ended();
    client.stream.noteAnswer();
    expect(client.stream.isGone).toBe(isGone);
  },
);

it("reads a paused stream to its end before delayed commands continue", async () => {
  const { world, watch, connect } = watched();
  const client = connect();
  client.send();
  client.waiting = true;
  client.stream.pause();
  watch.isTroubled = () => true;
  await world.advance(1500);
  client.stream.noteAnswer();
  const checked = client.stream.untilChecked();
  expect([checked, client.isPaused]).toEqual([expect.any(Promise), false]);
  client.peer.ended();
  await checked;
  expect(client.stream.isGone).toBe(true);
});
