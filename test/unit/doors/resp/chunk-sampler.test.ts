// Tests how many chunks of input are examined for the statistics.
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { ChunkSampler } from "../../../../src/doors/resp/chunk-sampler.ts";

const INPUT = fromLatin1("*3\r\n$3\r\nSET\r\n");
const TICKS = 40;

/** Returns the number of samples among 10 chunks in each tick. */
function samplesOf(commands: number): number {
  const sampler = new ChunkSampler();
  let samples = 0;
  for (let chunk = 0; chunk < 10 * TICKS; chunk++) {
    if (chunk % 10 === 0) sampler.tick();
    if (sampler.weightOf(INPUT, 100 * commands) === 0) continue;
    sampler.examined(commands);
    samples++;
  }
  return samples;
}

it("a few short chunks are all examined", () => {
  expect(samplesOf(1)).toBe(10 * TICKS);
});

it("a few long chunks count as load, so they are not examined again after every tick", () => {
  expect(samplesOf(2000)).toBeLessThan(TICKS / 2);
});
