import { deflateSync } from "node:zlib";
import { expect, it } from "vitest";
import { MIN_POOLED_BYTES } from "../../src/base/buffer-pool.ts";
import {
  BOUNDARIES,
  boundarySizes,
  LOOKALIKES,
  protocolText,
  randomBytes,
  unfriendlyBytes,
  unfriendlyKey,
  unfriendlySize,
  unfriendlyText,
} from "../unfriendly-data.ts";

const SEEDS = Array.from({ length: 2000 }, (_, seed) => seed);

it.each([unfriendlyBytes, unfriendlyText, randomBytes, protocolText])(
  "%o returns the requested number of bytes, and the same bytes for the same seed",
  (generate) => {
    for (const length of [0, 1, 2, 7, 100, 70_001]) {
      expect(Buffer.from(generate("seed", length) as string)).toHaveLength(length);
      expect(generate("seed", length)).toEqual(generate("seed", length));
    }
  },
);

it("short values differ if their seeds differ", () => {
  expect(new Set(SEEDS.map((seed) => unfriendlyText(seed, 8))).size).toBe(SEEDS.length);
});

it("a long value has every lookalike and every byte, and can hardly be compressed", () => {
  const value = unfriendlyBytes(1, 500_000);
  expect(LOOKALIKES.filter((text) => !value.includes(`\r\n${text}`))).toEqual([]);
  expect(new Set(value).size).toBe(256);
  expect(deflateSync(value).length).toBeGreaterThan(450_000);
});

it("some values start with a refusal", () => {
  expect(SEEDS.some((seed) => unfriendlyText(seed, 100).startsWith("-CLUSTERDOWN "))).toBe(true);
});

it("a key has the hash tag of its name", () => {
  for (const seed of SEEDS) expect(unfriendlyKey(`{a}${seed}`)).toMatch(/^\{a\}\d+:[^{}]+$/);
});

it("sizes stay within their limits, and reach both sides of each boundary", () => {
  const sizes = SEEDS.map((seed) => unfriendlySize(seed, 10, 70_000));
  expect(sizes.filter((size) => !(size >= 10 && size <= 70_000))).toEqual([]);
  expect(sizes).toEqual(expect.arrayContaining(boundarySizes(10, 70_000)));
  expect(BOUNDARIES).toContain(MIN_POOLED_BYTES);
});
