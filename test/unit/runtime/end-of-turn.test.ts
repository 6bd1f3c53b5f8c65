// Tests when output is flushed on Node.js: at the end of the event loop turn under high load, and
// immediately under low load.

import { describe, expect, it } from "vitest";
import { turnEnds } from "../../../src/runtime/node/net/end-of-turn.ts";

/**
 * One turn of the event loop in which `chunks` come one after the other, each of which asks for the
 * end of the turn unless that is asked for already, as the driver does: how often it was there
 * before the turn was over.
 */
function turn(atEnd: (task: () => void) => void, chunks: number): Promise<number> {
  return new Promise((resolve) => {
    setImmediate(async () => {
      let ends = 0;
      let isAsked = false;
      for (let chunk = 0; chunk < chunks; chunk++) {
        if (!isAsked) {
          isAsked = true;
          atEnd(() => {
            isAsked = false;
            ends++;
          });
        }
        // The callback of a chunk is through when its microtasks are.
        await Promise.resolve();
      }
      resolve(ends);
    });
  });
}

async function turns(atEnd: (task: () => void) => void, count: number, chunks: number) {
  const run: number[] = [];
  for (let i = 0; i < count; i++) run.push(await turn(atEnd, chunks));
  return run;
}

describe("endOfTurn() on Node.js", () => {
  it("runs tasks immediately if only one or two chunks arrive per turn", async () => {
    const atEnd = turnEnds().endOfTurn;
    expect(new Set(await turns(atEnd, 200, 1))).toEqual(new Set([1]));
    expect(new Set(await turns(atEnd, 200, 2))).toEqual(new Set([2]));
  });

  it("defers tasks to the end of the turn under load, except in occasional sampling turns", async () => {
    const run = await turns(turnEnds().endOfTurn, 500, 5);
    const prompt = run.slice(16).filter((ends) => ends > 0);
    expect(prompt.length).toBeGreaterThan(0);
    expect(prompt.length).toBeLessThan(10);
    expect(Math.max(...prompt)).toBeLessThanOrEqual(2);
  });

  it("runs tasks immediately again when the load drops", async () => {
    const atEnd = turnEnds().endOfTurn;
    await turns(atEnd, 100, 5);
    const run = await turns(atEnd, 200, 1);
    expect(run[0]).toBe(0);
    expect(new Set(run.slice(100))).toEqual(new Set([1]));
  });

  it("notices load from callers that only ask whether it is light", async () => {
    const { isLoadLight } = turnEnds();
    const ask = async (chunks: number) => {
      await new Promise((resolve) => setImmediate(resolve));
      return Array.from({ length: chunks }, isLoadLight);
    };
    for (let i = 0; i < 40; i++) expect(await ask(2)).toEqual([true, true]);
    expect((await ask(40)).at(-1)).toBe(false);
  });

  it("runs every task once, and never synchronously", async () => {
    const atEnd = turnEnds().endOfTurn;
    const ran: number[] = [];
    let isCalling = false;
    for (let i = 0; i < 1000; i++) {
      isCalling = true;
      atEnd(() => {
        expect(isCalling).toBe(false);
        ran.push(i);
      });
      isCalling = false;
      if (i % 7 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    await new Promise((resolve) => setImmediate(resolve));
    expect([...ran].sort((a, b) => a - b)).toEqual(Array.from({ length: 1000 }, (_, i) => i));
  });
});
