/**
 * Tests the collection contract over TCP, with concurrent random changes from all nodes while one
 * node restarts empty.
 */
import { expect, it, onTestFinished } from "vitest";
import { Random } from "../../fuzz/random.ts";
import { type AnyCollection, CONTRACTS } from "../../unit/collections/contract.ts";
import {
  expectAnswers,
  expectContent,
  makeChanges,
} from "../../unit/collections/contract-round.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { linked } from "../helpers/linked.ts";
import { startMember } from "./group-member.ts";

const ROUNDS = 20;
const CHANGES = 30;

it("all collections return and hold the same values as local models, on every node", async () => {
  const random = new Random(1);
  const ports = await freePorts(3);
  const nodes = await Promise.all(ports.map((_, i) => startMember(ports, i)));
  onTestFinished(() => Promise.all(nodes.map((node) => node.close())).then(() => {}));
  await linked(nodes);
  const collections = await Promise.all(
    CONTRACTS.map(async (contract) => ({
      contract,
      model: contract.newModel(),
      writers: await Promise.all(nodes.map((node) => contract.definition.writer(node))),
    })),
  );
  const change = async (writersOf: (all: readonly AnyCollection[]) => readonly AnyCollection[]) => {
    for (let round = 0; round < ROUNDS; round++) {
      await Promise.all(
        collections.map(async ({ contract, model, writers }) =>
          expectAnswers(await makeChanges(contract, random, writersOf(writers), CHANGES), model),
        ),
      );
    }
  };
  await change((all) => all);
  const others = change((all) => all.slice(0, 2));
  await nodes[2]!.close();
  nodes[2] = await startMember(ports, 2);
  await others;
  for (const { contract, model } of collections) {
    for (const node of nodes) {
      await expectContent(contract, await contract.definition.reader(node), model);
    }
  }
  expect(collections[0]!.writers[0]!.version).toBeGreaterThan(ROUNDS);
}, 60_000);
