/**
 * Tests what a node copies when a peer returns, depending on the hints that the peer reports for
 * it.
 */

import { expect, test } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import type { HintsSince, NodeState } from "../../../../src/cluster/peers/node-state.ts";
import { Peers } from "../../../../src/cluster/peers/peers.ts";
import type { LinkSession } from "../../../../src/link/link.ts";
import { CatchingUp } from "../../../../src/ring/catch-up/catch-up-driver.ts";
import { DATABASES } from "../../../../src/store/kernel/kernel.ts";
import { LATEST_STAMP } from "../../../../src/store/kernel/kernel-ring.ts";
import { settle } from "../../server/node-under-test.ts";
import { FakeCluster } from "../fake-cluster.ts";
import { nearWindow } from "../transfer/near-window.ts";

/** Stamps by seconds. */
const at = (seconds: number): bigint => BigInt(seconds * 1000) << 16n;
/** How long before a stamp something may have been under way with the defaults. */
const SLACK = at(15);

function open() {
  const cluster = new FakeCluster();
  const ring = cluster.node(0);
  const { store, topology } = ring;
  /** The stamp intervals copied from the first peer. */
  const copied: [since: bigint, until: bigint][] = [];
  ring.request = ({ index }, _, body) => {
    const data = new DataView(body.buffer);
    if (index === 1) copied.push([data.getBigUint64(8, true), data.getBigUint64(16, true)]);
    return Promise.resolve(Uint8Array.of(DATABASES, 0, 0, 0, 0, 0, 0, 0));
  };
  const peers = new Peers(topology, 0);
  const catchingUp = new CatchingUp({
    ring,
    store,
    peers,
    runtime: cluster.runtime,
    windowOf: () => nearWindow(cluster.runtime),
    log: SILENT,
    settings: new Settings({}),

    pages: undefined,
    isOff: true,
    hintsSince: undefined,
    brought: () => {},
    changed: () => {},
    comparer: () => undefined,
    isOwed: () => false,
    announce: () => {},
  });
  const peer = peers.of(1)!;
  const say = (seconds: number, kept?: HintsSince): void => {
    const state: NodeState = {
      epoch: "e",
      runId: "r",
      fenced: false,
      forgetful: false,
      coordinating: true,
      startedWith: [],
      known: {},
      dropped: [],
      missed: undefined,
      brought: undefined,
      stamp: at(seconds),
      kept,
      floors: [],
      graves: {},
      repairSettleMs: 0,
    };
    peer.state = state;
    catchingUp.heard(peer, state);
  };
  /** The copies that are made until nothing more is due. */
  const copies = async () => {
    catchingUp.begin();
    await settle();
    return copied.splice(0);
  };
  return {
    ring,
    peer,
    copies,
    say,
    /** A session opens with a hello that was written then. */
    opened(seconds: number) {
      const before = peer.state;
      say(seconds);
      catchingUp.opened(peer, peer.state!, before);
    },
    closed: () => catchingUp.closed(peer),
    kept: (seconds: number): HintsSince => ({ epoch: ring.epoch, stamp: at(seconds) }),
  };
}

/** A peer that has been here, and was lost when it had last said how it was after 100 s. */
async function openWithLost() {
  const node = open();
  node.opened(50);
  await node.copies();
  node.say(100);
  node.closed();
  return node;
}

test("if a lost peer stored hints throughout, only the writes in flight at the disconnect are copied", async () => {
  const { opened, say, copies, kept } = await openWithLost();
  opened(900);
  expect(await copies()).toEqual([]);
  say(900, kept(103));
  expect(await copies()).toEqual([[at(100) - SLACK, at(103)]]);
  say(901, kept(103));
  expect(await copies()).toEqual([]);
});

test("if a lost peer stored no hints for this store epoch, everything since the disconnect is copied", async () => {
  for (const kept of [undefined, { epoch: "another", stamp: at(103) }]) {
    const { opened, say, copies } = await openWithLost();
    opened(900);
    say(900, kept);
    expect(await copies()).toEqual([[at(100) - SLACK, LATEST_STAMP]]);
  }
});

test("if a peer is lost again before reporting its hints, everything since the first disconnect is copied", async () => {
  const { opened, say, closed, copies, kept } = await openWithLost();
  opened(900);
  closed();
  opened(950);
  say(950, kept(901));
  expect(await copies()).toEqual([[at(100) - SLACK, LATEST_STAMP]]);
});

test("a copy starts again in a new session, because its source may have lost its data", async () => {
  const { ring, peer, opened, copies } = open();
  const cursors: number[] = [];
  ring.request = async (_member, _kind, body) => {
    const isFirst = cursors.push(body[4]!) === 1;
    if (isFirst) peer.session = {} as LinkSession;
    return Uint8Array.of(isFirst ? 0 : DATABASES, 0, 0, 0, 7, 0, 0, 0);
  };
  opened(50);
  await copies();
  await copies();
  expect(cursors).toEqual([0, 0]);
});
