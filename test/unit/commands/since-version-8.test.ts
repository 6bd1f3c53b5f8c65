/** The commands and options from Redis 8.8 in clusters with older members, and in dumps. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { LATEST_RING_FORMAT, RING_FORMAT } from "../../../src/base/ring-format.ts";
import { redisValues } from "../../../src/rdb/redis-values.ts";
import { Harness } from "../store/harness.ts";
import { Member } from "../strict/machine-under-test.ts";

const SETUP = [
  "SET a 1",
  "XADD s 1-1 f v",
  "XADD s 2-1 f v",
  "XGROUP CREATE s g 0",
  "XREADGROUP GROUP g c STREAMS s >",
];
/** The options, with the errors of release 0.6. */
const OPTIONS = {
  "SET a 2 IFDEQ 0123456789abcdef": "syntax error",
  "SET a 2 IFDNE x EX 0": "syntax error",
  "DELEX a IFDNE 0123456789abcdef":
    "IFDEQ and IFDNE are not supported; nothing was deleted. Use IFEQ or IFNE",
  "XREADGROUP GROUP g c CLAIM 0 STREAMS s >": "syntax error",
  "XREADGROUP GROUP g c CLAIM x STREAMS s >": "syntax error",
  "XREAD CLAIM 0 STREAMS s 0": "syntax error",
};
const COMMANDS = ["DIGEST a", "INCREX a", "XNACK s g FAIL IDS 1 1-1"];

function olderMember(): Member {
  const member = new Member().begin().switchTo(LOG_VERSION.bloomFilters - 1);
  member.run(...SETUP);
  return member;
}

function harnessOf(ringFormat: number | undefined) {
  const harness = new Harness({ tombstones: ringFormat !== undefined });
  if (ringFormat === LATEST_RING_FORMAT) harness.store.useRingFormat();
  harness.store.valueFormat = redisValues;
  const run = (line: string) => harness.raw(...line.split(" "));
  for (const line of SETUP) run(line);
  return { harness, run };
}

it.each(Object.entries(OPTIONS))("%s keeps its error before log version 8", (line, error) => {
  const member = olderMember();
  expect(member.run(line)).toBe(`-ERR ${error}\r\n`);
  expect(member.switchTo(LOG_VERSION.bloomFilters).run(line)).not.toContain(error);
});

it("the highest delivery count is reported as it is stored before log version 8", () => {
  const member = olderMember();
  member.run("XCLAIM s g c 0 1-1 RETRYCOUNT 9223372036854775807");
  expect(member.run("XPENDING s g - + 1")).toContain(":4294967295\r");
  member.switchTo(LOG_VERSION.bloomFilters);
  expect(member.run("XPENDING s g - + 1")).toContain(":9223372036854775807\r");
});

it.each([...Object.keys(OPTIONS), ...COMMANDS])("%s is refused in ring format 1", (line) => {
  const { harness, run } = harnessOf(RING_FORMAT.initial);
  expect(run(line)).toMatch(/^-ERR a ring has no .* format 8/);
  harness.store.useRingFormat();
  expect(run(line)).not.toContain("ring format");
});

it.each([undefined, LATEST_RING_FORMAT])(
  "copies preserve released entries and their order (ring format %s)",
  (format) => {
    const { harness, run } = harnessOf(format);
    run("XNACK s g SILENT IDS 1 2-1");
    run("XNACK s g FATAL IDS 1 1-1");
    const dump = Buffer.from(
      run("DUMP s")
        .replace(/^.*\r\n/, "")
        .slice(0, -2),
      "latin1",
    );
    expect(harness.raw("RESTORE", "restored", "0", dump)).toBe("+OK\r\n");
    run("COPY s copied");
    for (const key of ["restored", "copied"]) {
      expect(run(`XPENDING ${key} g - + 9`)).toBe(run("XPENDING s g - + 9"));
      expect(run(`XINFO CONSUMERS ${key} g`)).toMatch(/^\*1\r/);
      expect(run(`XREADGROUP GROUP g d CLAIM 1000 STREAMS ${key} >`)).toMatch(/2-1.*1-1/s);
    }
  },
);

it("a consumer with an empty name does not own released entries", () => {
  const { harness, run } = harnessOf(undefined);
  harness.raw("XCLAIM", "s", "g", "", "0", "2-1");
  for (let i = 0; i < 2; i++) run("XNACK s g FAIL IDS 1 1-1");
  expect(harness.raw("XGROUP", "DELCONSUMER", "s", "g", "")).toBe(":1\r\n");
  expect(run("XPENDING s g - + 9")).toMatch(/^\*1\r.*1-1/s);
});
