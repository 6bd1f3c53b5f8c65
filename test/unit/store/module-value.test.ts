/** A module value passes through pages of its own on its way into the table. */
import { expect, it } from "vitest";
import { JSON_TYPE } from "../../../src/store/json/type.ts";
import { ModuleValue } from "../../../src/store/types/module-value.ts";
import { Harness } from "./harness.ts";

const PAGE_BYTES = 65536;
const NO_NAME = new Uint8Array(0);

it.each([1, 255, 256, 257])("stores a value whose length is a page minus %i", (spare) => {
  const { store, database } = new Harness();
  const { kernel, memory } = store;
  // Leave one free page directly before a page that is in use.
  const free = kernel.takePages(2, 1) >>> 0;
  const used = free + PAGE_BYTES;
  kernel.freePages(free, 1);
  memory.bytes.fill(0xff, used, used + PAGE_BYTES);
  const bytes = Uint8Array.from({ length: PAGE_BYTES - spare }, (_, i) => i % 251);
  const value = new ModuleValue(database, store.place(Uint8Array.of(1)), JSON_TYPE);
  value.set(NO_NAME, bytes);
  expect(Buffer.compare(value.get(NO_NAME)!, bytes)).toBe(0);
  expect(memory.bytes.subarray(used, used + PAGE_BYTES).every((byte) => byte === 0xff)).toBe(true);
});
